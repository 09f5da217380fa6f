package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/room"
)

func TestReadyz(t *testing.T) {
	since := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	var many []room.UnsavedRoom
	for i := range 12 {
		many = append(many, room.UnsavedRoom{Room: fmt.Sprintf("r%d", i), Err: errors.New("disk full"), Failures: i, Since: since})
	}
	cases := []struct {
		name    string
		phase   phase
		unsaved []room.UnsavedRoom
		status  int
		want    []string // lines
	}{
		{"starting", starting, nil, 503, []string{"starting"}},
		{"ready", serving, nil, 200, []string{"ok"}},
		{"shutting down", shuttingDown, many, 503, []string{"shutting down"}},
		{"one room", serving, []room.UnsavedRoom{{Room: "a\nb", Err: errors.New("no space\nleft"), Failures: 3, Since: since}}, 503,
			[]string{"1 room is not saved:", `"a\nb": no space, since 2026-01-02T03:04:05Z, failed 3 times`}},
		{"long error", serving, []room.UnsavedRoom{{Room: "a", Err: errors.New(strings.Repeat("é", 1000)), Failures: 1, Since: since}}, 503,
			[]string{"1 room is not saved:", `"a": ` + strings.Repeat("é", 150) + `…, since 2026-01-02T03:04:05Z, failed 1 times`}},
		{"many rooms", serving, many, 503, append(append([]string{"12 rooms are not saved:"}, func() (lines []string) {
			for i := range 10 {
				lines = append(lines, fmt.Sprintf(`"r%d": disk full, since 2026-01-02T03:04:05Z, failed %d times`, i, i))
			}
			return lines
		}()...), "and 2 more")},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			var h health
			h.watch(func() []string { return unsavedLines(c.unsaved) })
			h.set(c.phase)
			handler := adminHandler(&h, prometheus.NewRegistry(), false)
			answer := httptest.NewRecorder()
			handler.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "/readyz", nil))
			if want := strings.Join(c.want, "\n") + "\n"; answer.Code != c.status || answer.Body.String() != want {
				t.Errorf("got  %d %s\nwant %d %s", answer.Code, answer.Body, c.status, want)
			}
			alive := httptest.NewRecorder()
			handler.ServeHTTP(alive, httptest.NewRequest(http.MethodGet, "/livez", nil))
			if alive.Code != http.StatusOK {
				t.Errorf("/livez: %d", alive.Code)
			}
		})
	}
}

// Problems that only need attention do not take a node out of the load balancer.
func TestReadyzVerbose(t *testing.T) {
	var h health
	var troubles, notes []string
	h.watch(func() []string { return troubles })
	h.mention("cluster", func() []string { return notes })
	h.set(serving)
	handler := adminHandler(&h, prometheus.NewRegistry(), false)
	check := func(path string, status int, want string) {
		t.Helper()
		answer := httptest.NewRecorder()
		handler.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, path, nil))
		if answer.Code != status || answer.Body.String() != want {
			t.Errorf("%s: %d %q, want %d %q", path, answer.Code, answer.Body, status, want)
		}
	}
	check("/readyz?verbose", 200, "ok\nrooms: ok\ncluster: ok\n")
	notes = []string{"Redis is full: do this"}
	check("/readyz", 200, "ok\n")
	check("/readyz?verbose", 200, "ok\nrooms: ok\nRedis is full: do this\n")
	troubles = []string{"no lease"}
	check("/readyz", 503, "no lease\n")
	check("/readyz?verbose=1", 503, "no lease\nRedis is full: do this\n")
}

// cordonAndBack cordons the only node, checks that a load balancer would notice, and uncordons it.
func cordonAndBack(t *testing.T, admin string) {
	t.Helper()
	var nodes struct{ Items []struct{ ID string } }
	_, text, _ := clitest.Get(t, admin, "/v1/nodes")
	if err := json.Unmarshal([]byte(text), &nodes); err != nil || len(nodes.Items) != 1 {
		t.Fatalf("%v in %s", err, text)
	}
	for _, step := range []struct {
		verb   string
		status int
		ready  string
	}{{"cordon", http.StatusServiceUnavailable, "this node is cordoned"}, {"uncordon", http.StatusOK, "ok"}} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+admin+"/v1/nodes/"+nodes.Items[0].ID+"/"+step.verb, nil)
		if err != nil {
			t.Fatal(err)
		}
		answer, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		answer.Body.Close()
		if status, body, _ := clitest.Get(t, admin, "/readyz"); answer.StatusCode != http.StatusOK || status != step.status || !strings.HasPrefix(body, step.ready) {
			t.Errorf("%s got status %d; /readyz: %d %q", step.verb, answer.StatusCode, status, body)
		}
	}
}

func TestCordonedNodeIsNotReady(t *testing.T) {
	s := weft.Start(t, clitest.WithSecret)
	cordonAndBack(t, s.Admin)
	clitest.AwaitText(t, s.Dial(t, "r", clitest.Mint(t, "r")), `"clientCount"`)
}

// A web page must not be able to read the admin address through its own host name.
func TestAdminAnswersKnownHostsOnly(t *testing.T) {
	ok := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusOK) })
	machine, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	h := hostsOf("weft.lan:9090", []string{"weft1.example.com", "weft-admin"}).only(ok)
	for host, status := range map[string]int{
		"127.0.0.1:9090": 200, "localhost:9090": 200, "LOCALHOST": 200, "[::1]:9090": 200, "[fe80::1%25eth0]:9090": 200, "10.0.0.7": 200,
		machine: 200, "weft.lan": 200, "weft-admin:9090": 200, "weft1.example.com:9090": 200, "Weft1.Example.com.": 200, "a.localhost:9090": 200,
		"evil.example.com:9090": 421, "127.0.0.1.evil.com": 421, "localhost.evil.com": 421, "evil.com:80": 421,
		// Other hosts on the same network can claim these names.
		"evil.local:9090": 421, "evil.internal": 421, "evil:9090": 421, "evil.ns.svc.cluster.local:9090": 421, "evil.svc": 421, "": 200, ".": 421,
	} {
		r := httptest.NewRequest(http.MethodGet, "/metrics", nil)
		r.Host = host
		answer := httptest.NewRecorder()
		h.ServeHTTP(answer, r)
		if answer.Code != status {
			t.Errorf("%s: %d, want %d", host, answer.Code, status)
		}
	}
	r := httptest.NewRequest(http.MethodGet, "/readyz", nil)
	r.Host = "whatever.a.balancer.says"
	answer := httptest.NewRecorder()
	if h.ServeHTTP(answer, r); answer.Code != http.StatusOK {
		t.Errorf("a load balancer got status %d", answer.Code)
	}
}

func TestAuthorizerOutageIsReported(t *testing.T) {
	answer := error(nil)
	metrics := prometheus.NewRegistry()
	w, err := watchAuthorizer(authz.AuthorizerFunc(func(context.Context, authz.Info) (room.Grant, error) { return room.Grant{}, answer }), metrics)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		err  error
		down bool
	}{{nil, false}, {errors.New("connection refused"), true}, {context.Canceled, true}, {authz.Deny("no"), false}} {
		answer = c.err
		_, _ = w.Authorize(t.Context(), authz.Info{})
		lines := strings.Join(w.troubles(), "\n")
		if (lines != "") != c.down || c.down && !strings.Contains(lines, "connection refused") {
			t.Errorf("%v: %q", c.err, lines)
		}
	}
	page := httptest.NewRecorder()
	adminHandler(new(health), metrics, false).ServeHTTP(page, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	for _, result := range []string{"granted", "refused", "failed"} {
		if !strings.Contains(page.Body.String(), `weft_authorizations_total{result="`+result+`"} 1`) {
			t.Errorf("%s is not counted once:\n%s", result, page.Body)
		}
	}
}

func TestUnknownHostsGetNoHealthDetails(t *testing.T) {
	h := hostsOf("", nil).only(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		plain(w, http.StatusServiceUnavailable, "room merger-plans cannot be saved")
	}))
	for path, status := range map[string]int{"/readyz": 503, "/readyz?verbose": 421} {
		answer := httptest.NewRecorder()
		h.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "http://evil.example.com"+path, nil))
		if answer.Code != status || strings.Contains(answer.Body.String(), "merger") {
			t.Errorf("%s: %d %q, want %d and no details", path, answer.Code, answer.Body, status)
		}
	}
}
