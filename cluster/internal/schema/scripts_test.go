package schema

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
)

// Missing permissions are detected at startup, so permit.lua must try every command.
func TestPermitTriesEveryCommand(t *testing.T) {
	called := regexp.MustCompile(`\bp?call\('([A-Za-z]+)'`)
	permit := scriptText("permit")
	files, err := filepath.Glob("scripts/*.lua")
	hooks, _ := filepath.Glob("scripts/hooks/*.lua")
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	// A user who has nothing to migrate does not need the commands of scripts/migrate.
	for _, file := range append(files, hooks...) {
		script, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, found := range called.FindAllStringSubmatch(string(script), -1) {
			if found[1] == "INFO" {
				continue // INFO is optional
			}
			if !strings.Contains(permit, "{ '"+found[1]+"'") {
				t.Errorf("%s calls %s, which permit.lua does not try", file, found[1])
			}
		}
	}
}

func TestCommandNames(t *testing.T) {
	for want, args := range map[string][]any{
		"append.lua": {"evalsha", AppendScript.Hash(), 2, "k"},
		"claim.lua":  {"eval", scriptText("claim"), 2, "k"},
		"trim.lua":   {"EVALSHA", TrimScript.Hash(), 2, "k"},
		"eval":       {"eval", "return 1", 0},
		"xread":      {"xread", "count", 5, "streams", "block", "0"},
	} {
		if got := CommandName(redis.NewCmd(t.Context(), args...)); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

// Released builds have stored data under these names.
func TestKeysKeepTheirNames(t *testing.T) {
	k := Keys{Prefix: DefaultPrefix}
	for want, got := range map[string]string{
		"weft:{p17}:own": k.Own(17), "weft:{p3}:live": k.Live(3), "weft:{p3}:v2": k.Version(3, 2),
		"weft:{p3}:hooks": k.Hooks(3), "weft:{p3}:hooks:parked:e": k.Hooks(3, "parked", "e"),
	} {
		if got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
