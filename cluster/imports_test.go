package cluster

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// Programs that embed rooms choose their own span recorder.
func TestLinksNoOpenTelemetry(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", ".", "github.com/weftsync/weft/wsconn").Output()
	if err != nil || !strings.Contains(string(out), "weft/room/span\n") {
		t.Fatalf("%v: %s", err, out)
	}
	if strings.Contains(string(out), "opentelemetry") {
		t.Error("unexpected dependency on OpenTelemetry")
	}
}

// ladder orders the packages under internal. Each may import only those listed before it.
var ladder = []string{
	"badconfig", "format", "guests", "liveness", "replog", "ring", "gossip", "peer", "company", // no Redis dependency
	"redisx", "checkpoint", "schema", "hookqueue", "headroom", "fitness", "lease", "migrate", "life", "interrupt", "edge", "delivery", "owner",
}

func TestImportLayering(t *testing.T) {
	const weft, below, redis = "github.com/weftsync/weft/", "github.com/weftsync/weft/cluster/internal/", "github.com/redis/go-redis/"
	deps := func(pkg string) []string {
		out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", pkg).Output()
		if list := strings.Fields(string(out)); err == nil && slices.Contains(list, pkg) {
			return list
		}
		t.Fatalf("%s: %v: %s", pkg, err, out)
		return nil
	}
	for at, name := range ladder {
		for _, dep := range deps(below + name) {
			under, inside := strings.CutPrefix(dep, below)
			switch {
			case inside && !slices.Contains(ladder[:at+1], under), name == "delivery" && under == "edge", dep == weft+"cluster":
				t.Errorf("%s reaches %s", name, dep)
			case strings.HasPrefix(dep, redis) && at < slices.Index(ladder, "redisx"):
				t.Errorf("%s depends on Redis", name)
			}
		}
	}
	for _, dep := range deps(weft + "store") {
		if strings.HasPrefix(dep, weft+"cluster") {
			t.Errorf("store depends on %s", dep)
		}
	}
}
