package balancers

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/wire/canvas"
)

const (
	token       = "a-token-that-no-log-may-have"
	waitTimeout = 40 * time.Second
)

// Every page gets back in, whatever happens to the nodes behind the balancer.
func TestBalancers(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"nginx", "haproxy", "traefik", "caddy"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := startCluster(t).Nodes
			addr := startBalancer(t, name, addressesOf(nodes)).addr
			pages := openPages(t, addr, "first")
			pages.awaitAcks(t, "at first")
			uploadAndDownload(t, addr)
			useLongestToken(t, addr)

			for _, n := range nodes {
				n.Stop()
				pages.awaitAcks(t, "without "+n.Name)
				start(t, n)
			}
			pages.awaitAcks(t, "after a rolling restart")

			nodes[0].Kill()
			pages.awaitAcks(t, "after a crash")
			start(t, nodes[0])

			// With two such nodes, a retry that only avoids the last node is not enough.
			for _, n := range nodes[1:] {
				makeRefuse(t, n)
			}
			pages.awaitAcks(t, "while two nodes refuse")
			// New rooms keep coming until the balancer has taken both nodes back.
			for round := 0; !hasRefused(t, nodes[1]) || !hasRefused(t, nodes[2]); round++ {
				if round == 20 {
					t.Fatal("the balancer sends no page to the nodes that refuse")
				}
				openPages(t, addr, fmt.Sprint("new-", round)).awaitAcks(t, "in new rooms while two nodes refuse")
			}
			openPages(t, addr, "last").awaitAcks(t, "in new rooms while two nodes refuse")
		})
	}
}

func startCluster(t *testing.T, args ...string) *local.Cluster {
	t.Helper()
	weft := os.Getenv("WEFT_BIN")
	if weft == "" {
		t.Fatal("WEFT_BIN is not set: run `make test-balancers`")
	}
	archive := url.URL{Scheme: "file", Path: t.TempDir()}
	cluster, err := local.Start(t.Context(), local.Config{Weft: weft, Dir: t.TempDir(), Args: append(args, "--dev", "--archive-url", archive.String())})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	return cluster
}

func start(t *testing.T, n *local.Node) {
	t.Helper()
	if err := n.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// makeRefuse restarts a node with room for one socket, so that it is ready but refuses nearly all pages.
func makeRefuse(t *testing.T, n *local.Node) {
	t.Helper()
	n.Stop()
	n.Env = []string{"WEFT_MAX_CONNECTIONS=1"}
	start(t, n)
}

func hasRefused(t *testing.T, n *local.Node) bool {
	t.Helper()
	_, metrics, err := program.Get(t.Context(), "http://"+n.Admin+"/metrics")
	const series = `weft_upgrades_refused_total{reason="overloaded"} `
	if err != nil || !strings.Contains(metrics, series) {
		t.Fatalf("%s has no %s: %v", n.Name, series, err)
	}
	return !strings.Contains(metrics, series+"0\n")
}

// uploadAndDownload sends a file of 10 MB as a page does, and reads it back.
func uploadAndDownload(t *testing.T, addr string) {
	t.Helper()
	file := make([]byte, 10<<20)
	rand.Read(file)
	fileURL := "http://" + addr + "/?roomId=photos&clientId=page&file=photo"
	ask(t, http.MethodPut, fileURL, whole(file))
	if got := ask(t, http.MethodGet, fileURL, whole(nil)); !bytes.Equal(got, file) {
		t.Errorf("the download differs from the upload, and has %d of its %d bytes", len(got), len(file))
	}
}

// useLongestToken sends the longest token that Weft takes, in a socket's URL, as a subprotocol, and in a file request's header.
func useLongestToken(t *testing.T, addr string) {
	t.Helper()
	long := token + strings.Repeat("x", driver.MaxToken-len(token))
	conn, err := canvas.DialWithRetry(t.Context(), canvas.URL("ws://"+addr+"/", "photos", "page", long))
	if err != nil {
		t.Fatalf("a socket with a long token: %.200v", err)
	}
	_ = conn.CloseNow()
	for _, offer := range []string{"weft.token." + long, "weft.base64url." + base64.RawURLEncoding.EncodeToString([]byte(long))} {
		poll.Within(t, waitTimeout, "a socket with a long token as its subprotocol", func() bool { return dialAsModule(t, addr, offer) == nil })
	}
	askWith(t, long, http.MethodGet, "http://"+addr+"/?roomId=photos&clientId=page&file=photo", whole(nil))
}

// dialAsModule opens and closes a socket whose token is in a subprotocol.
func dialAsModule(t *testing.T, addr, offer string) error {
	t.Helper()
	socket, _, err := websocket.Dial(t.Context(), "ws://"+addr+"/?roomId=photos&clientId=module&weft=1", &websocket.DialOptions{Subprotocols: []string{"weft", offer}})
	if err != nil {
		return err
	}
	defer func() { _ = socket.CloseNow() }()
	if _, _, err := socket.Read(t.Context()); err != nil || socket.Subprotocol() != "weft" {
		t.Errorf("the subprotocol is %.50q, and the first message gives %v", socket.Subprotocol(), err)
	}
	return nil
}

// Caddy logs the headers of a request that has reached no node.
func TestCaddyLogsNoSubprotocol(t *testing.T) {
	t.Parallel()
	cluster := startCluster(t)
	b := startBalancer(t, "caddy", addressesOf(cluster.Nodes))
	for _, n := range cluster.Nodes {
		n.Kill()
	}
	if dialAsModule(t, b.addr, "weft.token."+token) == nil {
		t.Fatal("a socket has opened without a node")
	}
	// startBalancer's cleanup looks for the token.
	poll.Within(t, waitTimeout, "the request in the log", func() bool { return strings.Contains(b.process.Log.String(), "Sec-Websocket-Key") })
}

// whole returns a function that makes a request's body for each try.
func whole(body []byte) func() io.Reader {
	return func() io.Reader { return bytes.NewReader(body) }
}

// ask returns the body of a successful answer. On a busy machine, Weft may first ask for another try.
func ask(t *testing.T, method, target string, body func() io.Reader) []byte {
	t.Helper()
	return askWith(t, token, method, target, body)
}

func askWith(t *testing.T, token, method, target string, body func() io.Reader) (got []byte) {
	t.Helper()
	poll.Within(t, waitTimeout, method+" "+target, func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
		defer cancel()
		request, err := http.NewRequestWithContext(ctx, method, target, body())
		if err != nil {
			t.Fatal(err)
		}
		request.Header.Set("Authorization", "Bearer "+token)
		answer, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		got, err = io.ReadAll(answer.Body)
		if answer.Header.Get("Retry-After") != "" {
			return false
		}
		if err != nil || answer.StatusCode >= http.StatusMultipleChoices {
			t.Fatalf("%s %s: status %d, %.200s, %v", method, target, answer.StatusCode, got, err)
		}
		return true
	})
	return got
}
