package main

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/room"
)

func TestWeaknesses(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*settings.Server)
		want   string // prefix of the warning; empty if there is none
	}{
		{"defaults", func(*settings.Server) {}, ""},
		{"admin everywhere", func(o *settings.Server) { o.AdminListen = ":9090" }, "the admin address can be reached"},
		{"pprof everywhere", func(o *settings.Server) { o.AdminListen, o.Pprof = "10.0.0.1:9090", true }, "--pprof lets anyone who can reach the admin address"},
		{"no admin", func(o *settings.Server) { o.AdminListen = "" }, ""},
		{"keys over http", func(o *settings.Server) { o.Auth.JWT.JWKSURL = "http://id.example.com/keys" }, "the keys that verify tokens"},
		{"keys from here", func(o *settings.Server) { o.Auth.JWT.JWKSURL = "http://localhost:1/keys" }, ""},
		{"keys over https", func(o *settings.Server) { o.Auth.JWT.JWKSURL = "https://id.example.com/keys" }, ""},
		{"webhook over http", func(o *settings.Server) { o.Auth.Webhook.URL = "http://10.0.0.2/auth" }, "every client's token goes"},
		{"cookies from anywhere", func(o *settings.Server) { o.Auth.Webhook.ForwardHeaders = []string{"X", " cookie"} }, "the webhook gets the client's cookies"},
		{"cookies from one site", func(o *settings.Server) {
			o.Auth.Webhook.ForwardHeaders, o.Sockets.AllowedOrigins = []string{"Cookie"}, []string{"https://a.example"}
		}, ""},
	} {
		o := &settings.Server{AdminListen: "127.0.0.1:9090"}
		c.change(o)
		got := weaknesses(o)
		if c.want == "" && len(got) != 0 || c.want != "" && (len(got) != 1 || !strings.HasPrefix(got[0], c.want)) {
			t.Errorf("%s: %q", c.name, got)
		}
	}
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
