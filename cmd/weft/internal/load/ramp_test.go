package load

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/weftsync/weft/internal/wire/canvas"
)

// refuseOnce returns the config for a run against a server that refuses each client's first attempt.
func refuseOnce(t *testing.T, refuse http.HandlerFunc) Config {
	t.Helper()
	e := newEcho(t, &echo{})
	var seen sync.Map
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, again := seen.LoadOrStore(r.URL.Query().Get("clientId"), true); again {
			e.ServeHTTP(w, r)
		} else {
			refuse(w, r)
		}
	}))
	t.Cleanup(front.Close)
	cfg := small(e, Document)
	cfg.URL = "ws://" + front.Listener.Addr().String()
	return cfg
}

func overloaded(text string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Weft-Reason", "overloaded")
		http.Error(w, text, http.StatusServiceUnavailable)
	}
}

func TestClientsWaitForAServerThatIsBehind(t *testing.T) {
	cfg := refuseOnce(t, overloaded(canvas.OverloadedText))
	if r := mustRun(t, cfg); r.Connected != cfg.Rooms*cfg.Clients || len(r.Errors) > 0 {
		t.Errorf("%d connected, with the errors %v", r.Connected, r.Errors)
	}
}

func TestOtherRefusalsEndTheRunWithTheirReason(t *testing.T) {
	const limit = "server has reached its connection limit"
	quotesToken := func(w http.ResponseWriter, r *http.Request) {
		http.Error(w, "no route for "+r.URL.String(), http.StatusNotFound)
	}
	for want, refuse := range map[string]http.HandlerFunc{limit: overloaded(limit), "404 Not Found": quotesToken} {
		_, err := Run(t.Context(), refuseOnce(t, refuse))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "token=") {
			t.Errorf("got %v, want %q and no token", err, want)
		}
	}
}
