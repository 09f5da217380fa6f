package settings

import (
	"errors"
	"os"
	"strings"
	"testing"
)

var aKey = "{id: ops, sha256: " + strings.Repeat("ab", 32) + ", scopes: [rooms:read]}"

// readDev reads and checks the settings of a development server.
func readDev(env map[string]string, args ...string) (*Server, Table, error) {
	o := new(Server)
	table := o.Table()
	return o, table, errors.Join(o.Read(table, Sources{Command: "weft serve", Args: append(args, "--dev"), Env: env})...)
}

func TestOnePortAddresses(t *testing.T) {
	for name, c := range map[string]struct {
		port, adminVariable, args string
		listen, admin, warning    string
	}{
		"PORT alone is ignored":     {port: "10000", listen: "127.0.0.1:8080", admin: "127.0.0.1:9090"},
		"a wrong PORT alone too":    {port: "http", listen: "127.0.0.1:8080", admin: "127.0.0.1:9090"},
		"dev in a container":        {args: "--listen :8080", listen: ":8080", admin: "127.0.0.1:9090"},
		"PORT":                      {port: "10000", args: "--one-port", listen: ":10000"},
		"no PORT":                   {args: "--one-port", listen: ":8080"},
		"in the image":              {port: "9090", adminVariable: imageAdminListen, args: "--one-port", listen: ":9090"},
		"an admin address is asked": {port: "10000", args: "--one-port --admin-listen :9090", listen: ":10000", admin: ":9090"},
		"listen agrees":             {port: "10000", args: "--one-port --listen 127.0.0.1:10000", listen: "127.0.0.1:10000"},
		"listen differs":            {port: "10000", args: "--one-port --listen :81", listen: ":81", warning: "listen: overrides the variable PORT"},
	} {
		env := map[string]string{"PORT": c.port, "WEFT_API_KEYS": "[" + aKey + "]"}
		if c.adminVariable != "" {
			env["WEFT_ADMIN_LISTEN"] = c.adminVariable
		}
		o, table, err := readDev(env, strings.Fields(c.args)...)
		warned := strings.Join(table.Warnings(), "\n")
		if err != nil || o.Listen != c.listen || o.AdminListen != c.admin || !strings.Contains(warned, c.warning) || (warned == "") != (c.warning == "") {
			t.Errorf("%s: listen %q, admin %q, warnings %q, error %v", name, o.Listen, o.AdminListen, warned, err)
		}
	}
	if text, err := os.ReadFile("../../../../Dockerfile"); !strings.Contains(string(text), "ENV WEFT_ADMIN_LISTEN="+imageAdminListen+"\n") {
		t.Errorf("the image has another admin address than %s: %v", imageAdminListen, err)
	}
}

func TestKeysInAVariable(t *testing.T) {
	for _, text := range []string{"[" + aKey + "]", "'[" + aKey + "]'", "- " + aKey + "\n", "  - " + aKey + "\r\n  # a comment\r\n"} {
		o, table, err := readDev(map[string]string{"WEFT_API_KEYS": text}, "--one-port")
		if shown := o.Values(table)["api-keys"].Value; err != nil || shown != hidden || len(table.Warnings()) > 0 {
			t.Errorf("%q: shown as %q, warnings %q, error %v", text, shown, table.Warnings(), err)
		}
	}
}

func TestWebhooksInVariables(t *testing.T) {
	const url = "https://app.example.com/weft"
	secret := "whsec_" + strings.Repeat("A", 32)
	for _, c := range []struct{ url, secret, list, want string }{
		{url: url, secret: secret + "\n"},
		{url: url, secret: secret + " " + secret},
		{list: "[{url: '" + url + "', secret: " + secret + "}]"},
		{list: "[{url: 'http://127.0.0.1/', secret: " + secret + "}]", want: "webhooks: endpoint 1: "},
		{url: url, secret: "a_secret", want: "webhook-secret: the value does not begin with whsec_"},
		{secret: secret, want: "webhook-secret: has no effect without webhook-url"},
		{url: url, secret: secret, list: "[]", want: "cannot be set together with webhooks:"},
	} {
		o, table, err := readDev(map[string]string{"WEFT_WEBHOOK_URL": c.url, "WEFT_WEBHOOK_SECRET": c.secret, "WEFT_WEBHOOKS": c.list})
		said := strings.Join(table.Warnings(), "\n")
		if err != nil {
			said = err.Error()
		}
		if !strings.Contains(said, c.want) || strings.Contains(said, "a_secret") || strings.Contains(said, secret) {
			t.Errorf("%+v: got %q", c, said)
		}
		if list := o.Webhooks.Endpoints; c.want == "" && (said != "" || !o.Webhooks.Wanted() || list[0].URL != url || !strings.HasSuffix(list[0].Secret, secret)) {
			t.Errorf("%+v: got %q and %v", c, said, list)
		}
	}
}

func TestOnePortNeedsChosenStorage(t *testing.T) {
	for args, want := range map[string]bool{"": true, "--archive-url ./archive": false, "--store memory": false, "--data-dir ./data": false, "--redis-url redis://h": false} {
		o := new(Server)
		table := o.Table()
		env := map[string]string{"WEFT_API_KEYS": "[" + aKey + "]", "WEFT_AUTH_JWT_SECRET": strings.Repeat("s3", 16)}
		err := errors.Join(o.Read(table, Sources{Args: append(strings.Fields(args), "--one-port"), Env: env})...)
		if (err != nil) != want || want && !strings.Contains(err.Error(), "set WEFT_ARCHIVE_URL") || len(table.Warnings()) > 0 {
			t.Errorf("%q: warnings %q, error %v", args, table.Warnings(), err)
		}
	}
}

func TestWrongSettingsForAPlatform(t *testing.T) {
	keys := "[" + aKey + "]"
	for _, c := range []struct{ port, keys, args, want string }{
		{"", "", "--one-port", "one-port: needs an API key"},
		{"", "[]", "--one-port", "one-port: needs an API key"},
		{"", "weft_a_secret", "--one-port", "api-keys: the value line 1: this is not a YAML list of keys"},
		{"", keys, "--api-keys-file " + writeFile(t, keys), "api-keys: cannot be set together with api-keys-file"},
		{"", keys, "--admin-listen=", "api-keys: has no effect without an address"},
		{"70000", keys, "--one-port", `the variable PORT is "70000"`},
		{"", keys, "--one-port --api-listen :81", "api-listen: cannot be set together with one-port"},
		{"", keys, "--one-port --pprof", "pprof: needs an admin-listen address"},
		{"", "", "--redis-tls-skip-verify", "has no effect without redis-url"},
		{"", "", "--redis-tls-skip-verify --redis-url redis://localhost", "has no effect without TLS"},
	} {
		_, _, err := readDev(map[string]string{"PORT": c.port, "WEFT_API_KEYS": c.keys}, strings.Fields(c.args)...)
		if !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "a_secret") {
			t.Errorf("%s: got %v, want %q", c.args, err, c.want)
		}
	}
}
