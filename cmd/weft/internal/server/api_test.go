package server

import (
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/weftsync/weft/authz/apikeys"
	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/internal/assembly/revoke"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/wire/canvas"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/roomhttp"
	"github.com/weftsync/weft/store"
)

// call sends a request to a handler. headers alternates names and values.
func call(h http.Handler, from, method, target string, headers ...string) (status int, body string) {
	r := httptest.NewRequest(method, target, nil)
	r.RemoteAddr = from
	for i := 0; i < len(headers); i += 2 {
		r.Header.Add(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Code, w.Body.String()
}

// startAPI starts the API of some rooms.
func startAPI(t *testing.T, log *program.Log, args ...string) (*api, *rotation) {
	t.Helper()
	rooms := room.NewManager(room.Config{Storage: new(store.Memory)})
	for _, id := range []string{"team-1", "other"} {
		if _, err := rooms.Create(t.Context(), id, nil); err != nil {
			t.Fatal(err)
		}
	}
	s := readServer(t, log, append([]string{"--dev"}, args...)...)
	a, err := s.newAPI()
	if err != nil {
		t.Fatal(err)
	}
	if err := a.start(s, roomhttp.Config{Host: rooms, Logger: s.log, Revocations: revoke.New(nil)}); err != nil {
		t.Fatal(err)
	}
	return a, &s.files
}

// Without keys, the API serves only local programs.
func TestAPIWithoutKeys(t *testing.T) {
	if status, body := call(new(api), "127.0.0.1:1", "GET", "http://localhost/v1/rooms"); status != http.StatusServiceUnavailable || !strings.HasPrefix(body, `{"title":"Service Unavailable","status":503,"detail":"starting`) {
		t.Errorf("before there are rooms: %d %s", status, body)
	}
	a, _ := startAPI(t, new(program.Log))
	for name, c := range map[string]struct {
		from, url string
		headers   []string
		status    int
	}{
		"curl":             {"127.0.0.1:1", "http://127.0.0.1:9090", nil, 200},
		"over IPv6":        {"[::1]:1", "http://localhost:9090", nil, 200},
		"as IPv6":          {"[::ffff:127.0.0.1]:1", "http://[::1]:9090", nil, 200},
		"a page from here": {"127.0.0.1:1", "http://127.0.0.1:9090", []string{"Origin", "http://127.0.0.1:9090", "Sec-Fetch-Site", "same-origin"}, 200},
		"typed":            {"127.0.0.1:1", "http://127.0.0.1:9090", []string{"Sec-Fetch-Site", "none"}, 200},
		"another machine":  {"192.0.2.1:1", "http://192.0.2.2:9090", nil, 403},
		"a proxy":          {"127.0.0.1:1", "http://127.0.0.1:9090", []string{"X-Forwarded-For", "127.0.0.1"}, 403},
		"another proxy":    {"127.0.0.1:1", "http://127.0.0.1:9090", []string{"Forwarded", ""}, 403},
		"a rebound name":   {"127.0.0.1:1", "http://evil.example:9090", nil, 403},
		"another site":     {"127.0.0.1:1", "http://127.0.0.1:9090", []string{"Sec-Fetch-Site", "cross-site"}, 403},
		"another port":     {"127.0.0.1:1", "http://127.0.0.1:9090", []string{"Sec-Fetch-Site", "same-site"}, 403},
		"an old browser":   {"127.0.0.1:1", "http://127.0.0.1:9090", []string{"Origin", "https://evil.example"}, 403},
		"a sandboxed page": {"127.0.0.1:1", "http://127.0.0.1:9090", []string{"Origin", "null"}, 403},
	} {
		for _, method := range []string{"GET", "DELETE"} {
			path := map[string]string{"GET": "/v1/rooms", "DELETE": "/v1/rooms/none"}[method]
			want := c.status
			if method == "DELETE" && want == 200 {
				want = 404
			}
			if status, body := call(a, c.from, method, c.url+path, c.headers...); status != want {
				t.Errorf("%s: %s got status %d, want %d: %s", name, method, status, want, body)
			}
		}
	}
}

func TestAPIKeys(t *testing.T) {
	one, hashOfOne := apikeys.New()
	two, hashOfTwo := apikeys.New()
	first := "[{id: one, sha256: " + hashOfOne + ", scopes: [rooms:read], rooms: [team-*]}]"
	second := "[{id: two, sha256: " + hashOfTwo + ", scopes: [rooms:read]}]"
	path := clitest.WriteFile(t, first)
	log := new(program.Log)
	a, files := startAPI(t, log, "--api-keys-file", path)
	is := func(key, method, path string, want int, text string) {
		t.Helper()
		var headers []string
		if key != "" {
			headers = []string{"Authorization", "Bearer " + key}
		}
		if status, body := call(a, "127.0.0.1:1", method, "http://api.example"+path, headers...); status != want || !strings.Contains(body, text) {
			t.Errorf("%s %s got status %d %s, want %d %s", method, path, status, body, want, text)
		}
	}
	is("", "GET", "/v1/rooms/team-1", 401, "Authorization: Bearer")
	is(two, "GET", "/v1/rooms/team-1", 401, "unknown API key")
	is(one, "GET", "/v1/rooms/team-1", 200, `"team-1"`)
	is(one, "GET", "/v1/rooms/other", 403, "other rooms")
	is(one, "DELETE", "/v1/rooms/team-1", 403, "rooms:write")
	if _, body := call(a, "127.0.0.1:1", "GET", "/v1/rooms", "Authorization", "Bearer "+one); !strings.Contains(body, `"team-1"`) || strings.Contains(body, `"other"`) {
		t.Errorf("listed %s", body)
	}

	for _, content := range []string{second, "- broken", ""} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		files.files[0].reload(t.Context(), files.log)
		is(one, "GET", "/v1/rooms/other", 401, "unknown API key")
		is(two, "GET", "/v1/rooms/other", 200, `"other"`)
	}
	if !strings.Contains(log.String(), "line 1: key 1") || !strings.Contains(log.String(), "its previous content stays in use") || strings.Contains(log.String(), two) {
		t.Errorf("logged %s", log)
	}
}

// The API is at the admin address, unless it has one of its own.
func TestAPIListenAddress(t *testing.T) {
	s := weft.Start(t, nil, "--auth-jwt-secret", clitest.Secret, "--node-name", "solo")
	if _, body, _ := clitest.Get(t, s.Admin, "/v1/nodes"); !strings.Contains(body, `"name":"solo"`) {
		t.Errorf("wrong name for a standalone node: %s", body)
	}
	if status, body, _ := clitest.Get(t, s.Admin, "/v1/config"); status != 200 || !strings.Contains(body, `"auth-jwt-secret":{"value":"***","source":"--auth-jwt-secret"}`) ||
		!strings.Contains(body, `"save-interval":{"value":"1m","source":"default"}`) || strings.Contains(body, clitest.Secret) || strings.Contains(body, "lease-ttl") {
		t.Errorf("settings: %d %s", status, body)
	}
	if status, body, _ := clitest.Get(t, s.Admin, "/v1/rooms"); status != 200 || !strings.Contains(body, `"items"`) {
		t.Errorf("at the admin address: %d %s", status, body)
	}
	if status, body, _ := clitest.Get(t, s.Admin, "/"); status != 200 || !strings.HasPrefix(body, "<!doctype html>") {
		t.Errorf("the page at the admin address: %d %.100s", status, body)
	}
	s = weft.Start(t, nil, "--dev", "--api-listen", "127.0.0.1:0", "--api-keys-file", clitest.WriteFile(t, "[]"))
	if status, body, _ := clitest.Get(t, s.API, "/v1/rooms"); status != 401 {
		t.Errorf("at its own address, without a key: %d %s", status, body)
	}
	if status, body, _ := clitest.Get(t, s.API, "/"); status != 200 || !strings.HasPrefix(body, "<!doctype html>") {
		t.Errorf("the page at the API's own address: %d %.100s", status, body)
	}
	for _, path := range []string{"/v1/rooms", "/"} {
		if status, body, _ := clitest.Get(t, s.Admin, path); status != 404 {
			t.Errorf("%s at the admin address: %d %s", path, status, body)
		}
	}
	if s.End(t) != 0 {
		t.Error(s.Log)
	}
}

// A backend with a key may use any host name, since no web page knows the key.
func TestAPIWithAnyHostName(t *testing.T) {
	ask := func(address, path, key string) (status int, kind string) {
		t.Helper()
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+address+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Host = "weft.example.com:9090"
		r.Header.Set("Authorization", "Bearer "+key)
		answer, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		return answer.StatusCode, answer.Header.Get("Content-Type")
	}
	key, hash := apikeys.New()
	s := weft.Start(t, nil, "--dev", "--api-keys-file", clitest.WriteFile(t, "[{id: one, sha256: "+hash+", scopes: [rooms:read]}]"))
	if status, _ := ask(s.Admin, "/v1/rooms", key); status != 200 {
		t.Errorf("with a key: %d", status)
	}
	if status, kind := ask(s.Admin, "/v1/rooms", "another"); status != 401 || kind != "application/problem+json" {
		t.Errorf("with a wrong key: %d %s", status, kind)
	}
	if status, _ := ask(s.Admin, "/metrics", key); status != 421 {
		t.Errorf("metrics: %d", status)
	}
	s = weft.Start(t, nil, "--dev")
	if status, kind := ask(s.Admin, "/v1/rooms", ""); status != 403 || kind != "application/problem+json" {
		t.Errorf("where there are no keys: %d %s", status, kind)
	}
}

// A revoked client is disconnected and cannot reconnect, even after a restart.
func TestRevokedClients(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	serve := func() *clitest.Server {
		return weft.Start(t, nil, "--auth-jwt-secret", clitest.Secret, "--data-dir", data)
	}
	s := serve()
	conn := s.Dial(t, "r", clitest.Mint(t, "r"))
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+s.Admin+"/v1/revocations", strings.NewReader(`{"clientId":"c","ttl":"1h"}`))
	if err != nil {
		t.Fatal(err)
	}
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusCreated {
		t.Errorf("answered with %s", answer.Status)
	}
	if end := clitest.AwaitClose(t, conn); end != (canvas.End{Code: 1008, Reason: "access was revoked"}) {
		t.Error(end)
	}
	for range 2 {
		s.IsRefused(t, clitest.Mint(t, "r"))
		if s.End(t) != 0 {
			t.Fatal(s.Log)
		}
		s = serve()
	}
}
