package commands

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestCommandsActOnBehalfOfAUser(t *testing.T) {
	url := "http://" + weft.Start(t, nil, "--dev", "--archive-url", "file://"+t.TempDir()).Admin
	document, change := filepath.Join(t.TempDir(), "r.json"), filepath.Join(t.TempDir(), "change.json")
	for path, text := range map[string]string{document: `{"timestamp":1,"state":{"a/N":{"_exists":true,"x":1}},"timestamps":{}}`, change: `[{"a/N":{"x":2}}]`} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	commands := [][]string{
		{"import", document}, {"patch", "r", "--file", change}, {"revert", "r", "--subject", "Zoë 100%", "--since", "2"},
		{"delete", "r"}, {"restore", "r", "--at", "1"},
	}
	for _, args := range commands {
		asks(t, url, 0, append(args, "--on-behalf-of", "Zoë 100%")...)
	}
	out := asks(t, url, 0, "history", "r", "--subject", "Zoë 100%")
	if n := len(regexp.MustCompile(`Zoë 100%"? via this machine`).FindAllString(out, -1)); n != len(commands) {
		t.Errorf("%d of %d commands are listed:\n%s", n, len(commands), out)
	}
	if out := asks(t, url, 2, "delete", "r", "--on-behalf-of", ""); !strings.Contains(out, "empty") {
		t.Errorf("an empty user: %s", out)
	}
}
