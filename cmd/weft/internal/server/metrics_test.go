package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/internal/testutil/lists"
)

// series are the series of /metrics, without their values.
func series(t *testing.T, s *clitest.Server) (names []string) {
	t.Helper()
	_, page, _ := clitest.Get(t, s.Admin, "/metrics")
	for line := range strings.Lines(page) {
		if strings.HasPrefix(line, "weft_") {
			names = append(names, line[:strings.LastIndexByte(line, ' ')])
		}
	}
	slices.Sort(names)
	return names
}

// drawTogether connects two clients to a room and sends a message from one to the other.
func drawTogether(t *testing.T, s *clitest.Server, room string) {
	t.Helper()
	a, b := s.Join(t, room), s.Join(t, room)
	clitest.Send(t, a, `{"type":"patch","messageId":"m","documentPatches":[{"k/A":{"_exists":true,"n":42}}]}`)
	clitest.AwaitText(t, a, `"ack"`)
	clitest.AwaitText(t, b, `"k/A"`)
}

// checkMetrics checks that /metrics follows Prometheus's rules and that clients do not create new
// series.
func checkMetrics(t *testing.T, s *clitest.Server) (names []string) {
	t.Helper()
	drawTogether(t, s, "first")
	names = series(t, s)
	for n := range 3 {
		drawTogether(t, s, fmt.Sprint("another", n))
	}
	ofRedis := func(name string) bool { return strings.HasPrefix(name, "weft_redis_command") } // created on first use
	if difference := lists.Difference(slices.DeleteFunc(series(t, s), ofRedis), slices.DeleteFunc(slices.Clone(names), ofRedis)); difference != "" {
		t.Errorf("clients changed the set of series:%s", difference)
	}
	_, page, _ := clitest.Get(t, s.Admin, "/metrics")
	problems, err := promlint.New(strings.NewReader(page)).Lint()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range problems {
		t.Errorf("%s: %s", p.Metric, p.Text)
	}
	for _, want := range []string{
		`weft_ack_seconds_bucket{path="local",le="0.0005"}`, `weft_ack_seconds_bucket{path="local",le="10"}`, "weft_broadcast_seconds_count", "weft_join_seconds_count",
		"weft_checkpoint_seconds_count", "weft_checkpoint_age_seconds", "weft_frames_per_write_count",
	} {
		if !slices.Contains(names, want) {
			t.Errorf("missing %s", want)
		}
	}
	return names
}

var ofClusters = []string{`weft_ack_seconds_count{path="forwarded"}`, "weft_log_lag_seconds_count", "weft_takeover_seconds_count", "weft_handoff_seconds_count", "weft_redis_command_seconds_count"}

func TestSingleNodeMetrics(t *testing.T) {
	names := checkMetrics(t, weft.Start(t, clitest.WithSecret))
	for _, name := range names {
		if strings.HasPrefix(name, "weft_cluster") || slices.ContainsFunc(ofClusters, func(x string) bool { return strings.HasPrefix(name, x) }) {
			t.Errorf("%s should not exist on a standalone node", name)
		}
	}
}

func TestClusterMetrics(t *testing.T) {
	s := weft.Launch(t, clitest.WithSecret, clitest.Node("--redis-url", clitest.StartRedis(t))...).Ready(t)
	names := checkMetrics(t, s)
	for _, want := range ofClusters {
		if !slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, want) }) {
			t.Errorf("missing %s", want)
		}
	}
}
