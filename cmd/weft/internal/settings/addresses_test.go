package settings

import (
	"os"
	"path/filepath"
	"testing"
)

func TestAddressesOfAServer(t *testing.T) {
	const clients, admin = "127.0.0.1:8080", "127.0.0.1:9090"
	for name, c := range map[string]struct {
		file string
		env  map[string]string
		want Addresses
	}{
		"nothing":              {want: Addresses{Clients: clients, API: admin, Health: admin}},
		"the image's variable": {env: map[string]string{"WEFT_ADMIN_LISTEN": ":9090"}, want: Addresses{Clients: clients, API: admin, Health: admin}},
		"a file without any":   {file: "log-format: json", want: Addresses{Clients: clients, API: admin, Health: admin, Named: true}},
		"all interfaces":       {file: "listen: 0.0.0.0:81\nadmin-listen: '[::]:82'", want: Addresses{Clients: "127.0.0.1:81", API: "127.0.0.1:82", Health: "127.0.0.1:82", Named: true}},
		"an API of its own":    {file: "api-listen: '[::1]:83'", want: Addresses{Clients: clients, API: "[::1]:83", Health: admin, Named: true}},
		"only an API":          {file: "api-listen: weft-1:83\nadmin-listen: ''", want: Addresses{Clients: clients, API: "weft-1:83", Health: "weft-1:83", Named: true}},
		"no API":               {file: "admin-listen: ''", want: Addresses{Clients: clients, Health: clients, Named: true}},
		"free ports":           {file: "listen: :0\nadmin-listen: :0", want: Addresses{Named: true}},
		"a variable first": {file: "admin-listen: :82", env: map[string]string{"WEFT_ADMIN_LISTEN": ":84"},
			want: Addresses{Clients: clients, API: "127.0.0.1:84", Health: "127.0.0.1:84", Named: true}},
		"one port": {env: map[string]string{"WEFT_ONE_PORT": "true", "PORT": "85", "WEFT_ADMIN_LISTEN": ":9090"},
			want: Addresses{Clients: "127.0.0.1:85", API: "127.0.0.1:85", Health: "127.0.0.1:85", Named: true}},
	} {
		t.Run(name, func(t *testing.T) {
			var got Addresses
			from := Sources{Env: c.env, InFile: new(Server).Table(), Locate: func(a Addresses) { got = a }}
			if c.file != "" {
				c.want.ConfigFlag = filepath.Join(t.TempDir(), "weft.yaml")
				if err := os.WriteFile(c.want.ConfigFlag, []byte(c.file), 0o600); err != nil {
					t.Fatal(err)
				}
				from.Args = []string{"--config", c.want.ConfigFlag}
			}
			if _, problems := (Table{}).Read(from); len(problems) > 0 || got != c.want {
				t.Errorf("got %+v, %v; want %+v", got, problems, c.want)
			}
		})
	}
}
