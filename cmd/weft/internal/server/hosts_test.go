package server

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/assembly"
)

// Every refusal of a host name gives the setting that allows it, and repeats only a plain name.
func TestUnknownHostErrorNamesTheSetting(t *testing.T) {
	known := assembly.HostsOf("", nil)
	for host, name := range map[string]string{
		"weft-7:9090": "weft-7", "my_weft.example.": "my_weft.example",
		"a;b": "NAME", "$(a)": "NAME", "<b>": "NAME", "-a": "NAME", strings.Repeat("a", 300): "NAME",
	} {
		var said []string
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)
		r.Host, r.RemoteAddr = host, "127.0.0.1:1"
		for _, r.URL.Path = range []string{"/metrics", "/readyz"} {
			answer := httptest.NewRecorder()
			onlyKnown(known, http.NotFoundHandler()).ServeHTTP(answer, r)
			said = append(said, answer.Body.String())
		}
		_, api := onThisMachine(known).Authenticate(r)
		_, replay := replayer{known}.Authenticate(r)
		for _, text := range append(said, api.Error(), replay.Error()) {
			if !strings.Contains(text, "--admin-known-hosts "+name+" or WEFT_ADMIN_KNOWN_HOSTS="+name+" ") {
				t.Errorf("%s is told: %s", host, text)
			}
		}
		if name != "NAME" && !assembly.HostsOf("", []string{name}).Has(host) {
			t.Errorf("%s does not allow %s", name, host)
		}
	}
}
