//go:build platform

package platform

import (
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/weftsync/weft/authz/apikeys"
	"github.com/weftsync/weft/authz/jwtauth"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/testutil/storeserver"
	"github.com/weftsync/weft/internal/wire/canvas"
)

const (
	secret      = "a-secret-of-more-than-32-bytes-for-tests"
	waitTimeout = 90 * time.Second
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// documented returns the variables of the page, with its blanks filled in.
func documented(t *testing.T, archive, keyHash string) []string {
	page, err := os.ReadFile("../../docs/deploy.md")
	must(t, err)
	fill := strings.NewReplacer("postgres://…", archive, "SECRET=…", "SECRET="+secret, "sha256: …", "sha256: "+keyHash)
	env := []string{"WEFT_ADMIN_LISTEN=:9090"} // from the image
	for _, m := range regexp.MustCompile(`(?m)^ +(WEFT_\w+=.*)$`).FindAllSubmatch(page, -1) {
		env = append(env, fill.Replace(string(m[1])))
	}
	return env
}

// service is a platform's web service: a router in front of the newest healthy instance.
type service struct {
	weft    string
	env     []string
	current atomic.Pointer[url.URL]
}

// deploy starts an instance in an empty folder, and routes to it once it is healthy and meanwhile has returned.
func (s *service) deploy(t *testing.T, meanwhile ...func()) *program.Process {
	address, err := program.FreeAddr()
	must(t, err)
	_, port, _ := net.SplitHostPort(address)
	cmd := exec.Command(s.weft, "serve")
	cmd.Dir, cmd.Env = t.TempDir(), append([]string{"PORT=" + port}, s.env...)
	p, err := program.Start("weft", cmd)
	must(t, err)
	t.Cleanup(func() {
		if p.Kill(); t.Failed() {
			t.Logf("the log of the instance at %s ends with:\n%s", address, p.Log.Tail(3000))
		}
	})
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	must(t, p.Await(ctx, program.Ready(address)))
	for _, do := range meanwhile {
		do()
	}
	s.current.Store(&url.URL{Scheme: "http", Host: address})
	return p
}

// author adds components one after another. It repeats an edit until it is acknowledged, but unlike the
// published client never afterwards, so it cannot hide a loss.
type author struct {
	room, name string
	acked      atomic.Int64
}

func (a *author) key(n int64) string { return fmt.Sprintf(`"%s-%d/Note"`, a.name, n) }

func (a *author) write(ctx context.Context, address string) {
	pace := time.NewTicker(30 * time.Millisecond)
	defer pace.Stop()
	for ; ctx.Err() == nil; <-pace.C {
		conn, err := canvas.Dial(ctx, address)
		if err != nil {
			continue
		}
		for err = conn.Send(ctx, canvas.Hello); err == nil; <-pace.C {
			n := a.acked.Load()
			id := fmt.Sprintf(`"messageId":"%s-%d"`, a.name, n)
			if err = conn.Send(ctx, `{"type":"patch",`+id+`,"documentPatches":[{`+a.key(n)+`:{"_exists":true}}]}`); err == nil {
				err = conn.ReadUntil(ctx, id)
			}
			if err == nil {
				a.acked.Add(1)
			}
		}
		_ = conn.CloseNow()
	}
}

func TestOverlappingDeployLosesNothing(t *testing.T) {
	archive := storeserver.PgBouncer(t, storeserver.Postgres(t)).URL("postgres")
	weft, err := program.Weft(t.TempDir())
	must(t, err)
	if out, err := exec.Command(weft, "archive", "init", "--archive-url", archive).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	key, hash := apikeys.New()
	s := &service{weft: weft, env: documented(t, archive, hash)}
	running := s.deploy(t)
	router := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(s.current.Load()) }, ErrorLog: log.New(io.Discard, "", 0)})
	defer router.Close()

	writing, stop := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop()
	var authors []*author
	for n := range 30 {
		a := &author{room: fmt.Sprint("room-", n/3), name: fmt.Sprint("author", n)}
		token, err := jwtauth.Mint([]byte(secret), jwtauth.MintConfig{Room: a.room, Write: true, TTL: time.Hour})
		must(t, err)
		authors = append(authors, a)
		writers.Go(func() { a.write(writing, canvas.URL("ws://"+router.Listener.Addr().String(), a.room, a.name, token)) })
	}
	goOn := func() {
		var before []int64
		for _, a := range authors {
			before = append(before, a.acked.Load())
		}
		for n, a := range authors {
			poll.Within(t, waitTimeout, a.name+" to go on editing", func() bool { return a.acked.Load() > before[n]+20 })
		}
	}
	terminate := func(p *program.Process) {
		must(t, p.Signal(syscall.SIGTERM))
		ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
		defer cancel()
		must(t, p.Wait(ctx))
	}
	token, err := jwtauth.Mint([]byte(secret), jwtauth.MintConfig{Room: "lobby", TTL: time.Hour})
	must(t, err)
	visit := canvas.URL("ws://"+router.Listener.Addr().String(), "lobby", "visitor", token)
	for range 2 {
		old := running
		running = s.deploy(t, goOn)
		visitor, err := canvas.DialWithRetry(t.Context(), visit) // the authors' sockets stay at the old instance until someone arrives
		must(t, err)
		_ = visitor.CloseNow()
		goOn() // Render sends SIGTERM only a minute later
		terminate(old)
	}
	goOn()
	stop()
	writers.Wait()
	terminate(running)

	s.deploy(t) // it has only what Postgres has
	for _, a := range authors {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, router.URL+"/v1/rooms/"+a.room+"/document", nil)
		must(t, err)
		r.Header.Set("Authorization", "Bearer "+key)
		response, err := http.DefaultClient.Do(r)
		must(t, err)
		document, err := io.ReadAll(response.Body)
		must(t, err)
		must(t, response.Body.Close())
		for n := range a.acked.Load() {
			if !strings.Contains(string(document), a.key(n)) {
				t.Errorf("%s in %s was acknowledged and is lost (status %d)", a.key(n), a.room, response.StatusCode)
				break
			}
		}
	}
}
