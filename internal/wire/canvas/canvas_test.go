package canvas

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestURLKeepsPathAndQuery(t *testing.T) {
	if got, want := URL("wss://h/a/b?x=1&token=old", "a room", "c", "t&"), "wss://h/a/b?build="+NewestBuild+"&clientId=c&roomId=a+room&token=t%26&x=1"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// No Dial error contains the token.
func TestDialSaysWhyItFailed(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/upgrade" {
			w.Header().Set("Upgrade", "something")
			w.WriteHeader(http.StatusSwitchingProtocols)
			return
		}
		w.Header().Set("Weft-Reason", "draining")
		http.Error(w, "come back\nlater", http.StatusServiceUnavailable)
	}))
	defer server.Close()
	for url, want := range map[string]string{
		server.URL:              "answered with 503 Service Unavailable (draining): come back",
		server.URL + "/upgrade": "the upgrade response is not from a WebSocket server",
		"ws://127.0.0.1:1":      "no connection: connection refused",
		"ws://127.0.0.1:port/":  "no connection: ",
		"tape://h":              "no connection: ",
	} {
		if _, err := Dial(t.Context(), URL(url, "r", "c", "secret")); err == nil || !strings.HasPrefix(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v, want %s", url, err, want)
		}
	}
}
