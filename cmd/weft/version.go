package main

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weftsync/weft/cmd/weft/internal/settings"
)

// The Makefile sets these with -ldflags to the `git describe` version and the full commit hash.
// They are empty in other builds, such as `go install`, where Go knows the module version.
var version, commit string

func (p *program) version() command {
	return command{name: "version", usage: "print the version and the commit", run: func(_ context.Context, from settings.Sources) error {
		if err := flagsOnly(nil, from); err != nil {
			return err
		}
		_, err := fmt.Fprintln(p.stdout, whatWasBuilt(version, commit, buildInfo()))
		return err
	}}
}

func buildInfo() *debug.BuildInfo {
	if info, ok := debug.ReadBuildInfo(); ok {
		return info
	}
	return &debug.BuildInfo{}
}

// build holds the version, the source commit if known, and a note about that commit.
type build struct{ version, commit, remark string }

func whatWasBuilt(version, commit string, info *debug.BuildInfo) build {
	b := build{version: cmp.Or(version, info.Main.Version, "(devel)"), commit: commit}
	if commit != "" {
		return b
	}
	vcs := map[string]string{}
	for _, s := range info.Settings {
		vcs[s.Key] = s.Value
	}
	if b.commit = vcs["vcs.revision"]; b.commit == "" {
		return b
	}
	if t := vcs["vcs.time"]; t != "" {
		b.remark = " of " + t
	}
	if vcs["vcs.modified"] == "true" {
		b.remark += ", changed"
	}
	return b
}

func (b build) String() string {
	line := "weft " + b.version
	if b.commit != "" {
		line += ", commit " + b.commit + b.remark
	}
	return fmt.Sprintf("%s, %s %s/%s", line, runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

// buildMetric returns the metric that identifies this build.
func buildMetric() prometheus.Collector {
	b := whatWasBuilt(version, commit, buildInfo())
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "weft_build_info", Help: "Always 1; the labels identify this build of weft.",
		ConstLabels: prometheus.Labels{"version": b.version, "commit": b.commit, "goversion": runtime.Version()},
	}, func() float64 { return 1 })
}
