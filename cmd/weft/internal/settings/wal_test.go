package settings

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

func TestWAL(t *testing.T) {
	for flags, want := range map[string]string{
		"":                                    `":storage" 1m0s`,
		"--save-interval 2s":                  `":storage" 2s`,
		"--wal OFF":                           `"" 2s`,
		"--store memory":                      `"" 2s`,
		"--archive-url ./archive":             `":storage" 10s`,
		"--archive-url postgres://db/weft":    `":storage" 10s`,
		"--archive-url gs://b/p --data-dir d": fmt.Sprintf("%q 10s ephemeral", filepath.Join("d", "wal")),
		"--archive-url gs://b/p --wal /wal":   `"/wal" 10s`,
		"--archive-url postgresql://db/weft --wal postgres": `":storage" 10s`,
		"--wal postgres":                    "only with an archive-url",
		"--wal true":                        "such as ./wal",
		"--wal postgres://u:secret@db/weft": "the value must not be a URL",
		"--wal ./wal --store memory":        "keeps no room",
	} {
		o := new(Server)
		got := fmt.Sprint(o.Read(o.Table(), Sources{Args: strings.Fields("--dev " + flags)}))
		if got == "[]" {
			got = fmt.Sprintf("%q %v", o.Rooms.WAL, o.Rooms.SaveInterval)
		}
		if o.Rooms.EphemeralWAL {
			got += " ephemeral"
		}
		if !strings.Contains(got, want) || strings.HasSuffix(got, "ephemeral") && got != want {
			t.Errorf("%s: got %s, want %s", flags, got, want)
		}
	}
}
