package assembly

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weftsync/weft/authz"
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
		phase   Phase
		unsaved []room.UnsavedRoom
		status  int
		want    []string // lines
	}{
		{"starting", Starting, nil, 503, []string{"starting"}},
		{"ready", Serving, nil, 200, []string{"ok"}},
		{"shutting down", ShuttingDown, many, 503, []string{"shutting down"}},
		{"one room", Serving, []room.UnsavedRoom{{Room: "a\nb", Err: errors.New("no space\nleft"), Failures: 3, Since: since}}, 503,
			[]string{"1 room is not saved:", `"a\nb": no space; left, since 2026-01-02T03:04:05Z, failed 3 times`}},
		{"long error", Serving, []room.UnsavedRoom{{Room: "a", Err: errors.New(strings.Repeat("é", 1000)), Failures: 1, Since: since}}, 503,
			[]string{"1 room is not saved:", `"a": ` + strings.Repeat("é", 60) + "…" + strings.Repeat("é", 90) + `, since 2026-01-02T03:04:05Z, failed 1 times`}},
		{"many rooms", Serving, many, 503, append(append([]string{"12 rooms are not saved:"}, func() (lines []string) {
			for i := range 10 {
				lines = append(lines, fmt.Sprintf(`"r%d": disk full, since 2026-01-02T03:04:05Z, failed %d times`, i, i))
			}
			return lines
		}()...), "and 2 more")},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			var h Health
			h.setReadinessCheck(func() []string { return unsavedLines(c.unsaved) })
			h.Set(c.phase)
			handler := Monitoring(&h, prometheus.NewRegistry())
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
	var h Health
	var problems, notes []string
	h.setReadinessCheck(func() []string { return problems })
	h.AddCheck("cluster", func() []string { return notes })
	h.Set(Serving)
	handler := Monitoring(&h, prometheus.NewRegistry())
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
	problems = []string{"no lease"}
	check("/readyz", 503, "no lease\n")
	check("/readyz?verbose=1", 503, "no lease\nRedis is full: do this\n")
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
		lines := strings.Join(w.problems(), "\n")
		if (lines != "") != c.down || c.down && !strings.Contains(lines, "connection refused") {
			t.Errorf("%v: %q", c.err, lines)
		}
	}
	page := httptest.NewRecorder()
	Monitoring(new(Health), metrics).ServeHTTP(page, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	for _, result := range []string{"granted", "refused", "failed"} {
		if !strings.Contains(page.Body.String(), `weft_authorizations_total{result="`+result+`"} 1`) {
			t.Errorf("%s is not counted once:\n%s", result, page.Body)
		}
	}
}
