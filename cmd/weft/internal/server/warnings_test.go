package server

import (
	"strings"
	"testing"

	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/internal/testutil/program"
)

func TestInsecureSettings(t *testing.T) {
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
	} {
		o := &settings.Server{AdminListen: "127.0.0.1:9090"}
		c.change(o)
		got := insecureSettings(o)
		if c.want == "" && len(got) != 0 || c.want != "" && (len(got) != 1 || !strings.HasPrefix(got[0], c.want)) {
			t.Errorf("%s: %q", c.name, got)
		}
	}
}

func TestDevelopmentModeWarnsWhenExposed(t *testing.T) {
	for address, want := range map[string]bool{":1": true, "0.0.0.0:1": true, "192.0.2.1:1": true, "[::]:1": true, "127.0.0.1:1": false, "[::1]:1": false, "localhost:1": false} {
		log := new(program.Log)
		warnDev(address, newLogger(log, "info", "text"))
		if got := strings.Contains(log.String(), "everyone who can reach"); got != want || strings.Contains(log.String(), "in a container set --listen :8080") == want {
			t.Errorf("%s: %s", address, log)
		}
	}
}
