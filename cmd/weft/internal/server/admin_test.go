package server

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/internal/assembly"
)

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
	h := onlyKnown(assembly.HostsOf("weft.lan:9090", []string{"weft1.example.com", "weft-admin"}), ok)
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

func TestUnknownHostsGetNoHealthDetails(t *testing.T) {
	h := onlyKnown(assembly.HostsOf("", nil), http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		assembly.Plain(w, http.StatusServiceUnavailable, "room merger-plans cannot be saved")
	}))
	for path, status := range map[string]int{"/readyz": 503, "/readyz?verbose": 421} {
		answer := httptest.NewRecorder()
		h.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "http://evil.example.com"+path, nil))
		if answer.Code != status || strings.Contains(answer.Body.String(), "merger") {
			t.Errorf("%s: %d %q, want %d and no details", path, answer.Code, answer.Body, status)
		}
	}
}
