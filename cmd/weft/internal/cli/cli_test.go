package cli

import (
	"context"
	"fmt"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/weftsync/weft/cmd/weft/internal/settings"
)

func TestInterruptedCommandSaysSo(t *testing.T) {
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	run := func(context.Context, settings.Sources) error { return fmt.Errorf("not all done: %w", context.Canceled) }
	for want, ctx := range map[string]context.Context{"interrupted": interrupted, "context canceled": t.Context()} {
		var out strings.Builder
		status := NewProgram(Build{}, nil, &out, &out).Run(ctx, []string{"job"}, []Command{{Name: "job", Run: run}})
		if status != ExitFailed || out.String() != "weft: not all done: "+want+"\n" {
			t.Errorf("status %d, %q", status, out.String())
		}
	}
}

func TestEscape(t *testing.T) {
	const kept = "é שלום 👩\u200d💻 \ufffd\tx\r\n"
	for text, want := range map[string]string{kept: kept, "a\x9bb\r": `a\ufffdb\u000d`} {
		if got := Escape(text, true); got != want {
			t.Errorf("%q became %q", text, got)
		}
	}
}

func TestBuildFromInfo(t *testing.T) {
	info := &debug.BuildInfo{Main: debug.Module{Version: "v1.2.3"}, Settings: []debug.BuildSetting{
		{Key: "vcs.revision", Value: "abc"}, {Key: "vcs.time", Value: "2026-01-02T03:04:05Z"}, {Key: "vcs.modified", Value: "true"},
	}}
	if got, want := buildFromInfo("", "", info).String(), "weft v1.2.3, commit abc of 2026-01-02T03:04:05Z, changed, go1."; !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want %q…", got, want)
	}
	untagged := &debug.BuildInfo{Main: debug.Module{Version: "v0.0.0-20260102030405-abc"}}
	if got, want := buildFromInfo("", "", untagged).Version, "v0.11.0-dev.20260102030405-abc"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got, want := buildFromInfo("v1.2.4-1-gdef", "def", info).String(), "weft v1.2.4-1-gdef, commit def, go1."; !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want %q…", got, want)
	}
}
