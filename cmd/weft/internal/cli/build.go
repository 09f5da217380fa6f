package cli

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"
)

// Build identifies a build of weft.
type Build struct {
	Version, Commit string // Commit is empty if unknown
	commitNote      string // about the commit
}

// Built describes this binary. An empty version or commit is taken from Go's build info.
func Built(version, commit string) Build {
	info, _ := debug.ReadBuildInfo()
	return buildFromInfo(version, commit, cmp.Or(info, &debug.BuildInfo{}))
}

func buildFromInfo(version, commit string, info *debug.BuildInfo) Build {
	b := Build{Version: cmp.Or(version, info.Main.Version, "(devel)"), Commit: commit}
	// Go gives commits before the first tag the version v0.0.0, but they lie between releases 0.10 and 0.11.
	if rest, ok := strings.CutPrefix(b.Version, "v0.0.0-"); ok {
		b.Version = "v0.11.0-dev." + rest
	}
	if commit != "" {
		return b
	}
	vcs := map[string]string{}
	for _, s := range info.Settings {
		vcs[s.Key] = s.Value
	}
	if b.Commit = vcs["vcs.revision"]; b.Commit == "" {
		return b
	}
	if t := vcs["vcs.time"]; t != "" {
		b.commitNote = " of " + t
	}
	if vcs["vcs.modified"] == "true" {
		b.commitNote += ", changed"
	}
	return b
}

func (b Build) String() string {
	line := "weft " + b.Version
	if b.Commit != "" {
		line += ", commit " + b.Commit + b.commitNote
	}
	return fmt.Sprintf("%s, %s %s/%s", line, runtime.Version(), runtime.GOOS, runtime.GOARCH)
}
