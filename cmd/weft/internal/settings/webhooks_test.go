package settings

import (
	"os"
	"strings"
	"testing"
)

func TestPrivateWebhooksAreWarnedOf(t *testing.T) {
	const (
		secret = "whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3"
		public = "- {url: 'https://app.example.com', secret: " + secret + "}\n"
		local  = "http://localhost:3000/hidden"
	)
	read := func(args ...string) (*Server, Table) {
		o := new(Server)
		table := o.Table()
		if problems := o.Read(table, Sources{Args: append(args, "--dev")}); len(problems) > 0 {
			t.Fatal(problems)
		}
		return o, table
	}
	file := writeFile(t, public+"- {url: '"+local+"', secret: "+secret+"}\n")
	for place, args := range map[string][]string{
		"webhook-url: ": {"--webhook-url", local, "--webhook-secret-file", writeFile(t, secret)},
		"endpoint 2: ":  {"--webhooks-file", file},
	} {
		_, table := read(args...)
		got := table.Warnings()
		if len(got) != 1 || !strings.Contains(got[0], place) || !strings.Contains(got[0], "set --webhook-allow-private") || strings.Contains(got[0], "hidden") {
			t.Errorf("%s: %q", args[0], got)
		}
		if _, table = read(append(args, "--webhook-allow-private")...); len(table.Warnings()) > 0 {
			t.Errorf("%s, allowed: %q", args[0], table.Warnings())
		}
	}

	o, table := read("--webhooks-file", file)
	if err := os.WriteFile(file, []byte("- {url: '"+local+"', secret: "+secret+"}\n"+public), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := o.Webhooks.File.Read(); err != nil || !strings.Contains(strings.Join(table.Warnings(), ""), "endpoint 1: ") {
		t.Errorf("after a reload: %q, error %v", table.Warnings(), err)
	}
}
