package integration

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/wire/canvas"
)

// strict is set by `make attacks`, which needs a quiet machine.
var strict = os.Getenv("WEFT_ATTACKS") == "strict"

// bound returns exact in a strict run, and loose otherwise.
func bound[T any](exact, loose T) T {
	if strict {
		return exact
	}
	return loose
}

const (
	// targetP99 is the latency that a bystander is promised during any attack.
	targetP99 = 250 * time.Millisecond
	// stalled is a delay that a busy machine does not explain.
	stalled = 10 * time.Second
)

// bystander edits another room and polls /readyz and /metrics until stopped. Every edit must be
// acked, and nearly all promptly.
func bystander(t *testing.T, s *server) (stop func()) {
	return bystanderWithin(t, s, bound(targetP99, stalled), waitTimeout)
}

// bystanderWithin is bystander with the given bounds on its acks.
func bystanderWithin(t *testing.T, s *server, p99, worst time.Duration) (stop func()) {
	c := join(t, s, "elsewhere", "bystander")
	ctx, cancel := context.WithCancel(t.Context())
	var tasks sync.WaitGroup
	t.Cleanup(tasks.Wait) // if the test ends early
	// sample times probe at least once.
	sample := func(took *[]time.Duration, pause time.Duration, probe func(i int) error) {
		tasks.Go(func() {
			for i := 0; i == 0 || ctx.Err() == nil; i++ {
				began := time.Now()
				err := probe(i)
				*took = append(*took, time.Since(began))
				if err != nil {
					t.Errorf("bystander: %v", err)
					return
				}
				time.Sleep(pause)
			}
		})
	}
	var acks, ready, metrics []time.Duration
	sample(&acks, 20*time.Millisecond, func(i int) error {
		c.send(canvas.Patch(fmt.Sprint("m", i), fmt.Sprintf(`[{"k/A":{"_exists":true,"n":%d}}]`, i)))
		acked, _ := c.await(func(frames []frame) bool { return countKind(frames, "ack") > 0 })
		if _, closed := c.take(); !acked {
			return fmt.Errorf("edit %d was not acked (close status: %v)", i, closed)
		}
		return nil
	})
	for path, took := range map[string]*[]time.Duration{"/readyz": &ready, "/metrics": &metrics} {
		sample(took, 200*time.Millisecond, func(int) error {
			_, _, err := get(s.admin + path) // "not ready" is an answer too
			return err
		})
	}
	return func() {
		t.Helper()
		cancel()
		tasks.Wait()
		slices.Sort(acks)
		record(t, ackCount, fmt.Sprint(len(acks)))
		expectWithin(t, ackP99, acks[len(acks)*99/100], p99)
		expectWithin(t, ackWorst, slices.Max(acks), worst)
		expectWithin(t, readyWorst, slices.Max(ready), bound(time.Second, stalled))
		expectWithin(t, metricsWorst, slices.Max(metrics), bound(time.Second, stalled))
	}
}

func expectWithin(t *testing.T, column string, took, limit time.Duration) {
	t.Helper()
	record(t, column, fmt.Sprintf("%.1f ms", took.Seconds()*1000))
	if took > limit {
		t.Errorf("%s: %v, want at most %v", column, took, limit)
	}
}

// The report's columns.
const (
	testName     = "test"
	verdict      = "result"
	peakRSS      = "peak RSS"
	ackCount     = "bystander's acks"
	ackP99       = "p99 ack"
	ackWorst     = "worst ack"
	readyWorst   = "worst /readyz"
	metricsWorst = "worst /metrics"
	ownRoomWorst = "worst in own room"
	remarks      = "notes"
)

// report has one row per test, with its cells by column.
var report struct {
	sync.Mutex
	rows []map[string][]string
}

// record adds a figure to the test's row. In a cluster, a cell has one figure per node.
func record(t *testing.T, column, figure string) {
	t.Helper()
	t.Logf("%s: %s", column, figure)
	report.Lock()
	defer report.Unlock()
	i := slices.IndexFunc(report.rows, func(row map[string][]string) bool { return row[testName][0] == t.Name() })
	if i < 0 {
		i = len(report.rows)
		report.rows = append(report.rows, map[string][]string{testName: {t.Name()}})
		t.Cleanup(func() { record(t, verdict, map[bool]string{false: "ok", true: "FAILED"}[t.Failed()]) })
	}
	report.rows[i][column] = append(report.rows[i][column], figure)
}

// writeReport writes the recorded figures, if any, once all tests have ended.
func writeReport() error {
	if len(report.rows) == 0 {
		return nil
	}
	columns := []string{testName, verdict, peakRSS, ackCount, ackP99, ackWorst, readyWorst, metricsWorst, ownRoomWorst, remarks}
	text := fmt.Appendf(nil, "# Attacks\n\n%s In a cluster, each node has its own figure.\n\n| %s |\n|%s\n",
		bound("Full size, exact time bounds.", "Short run, which fails only on a stall; `make attacks` enforces the time bounds."),
		strings.Join(columns, " | "), strings.Repeat("---|", len(columns)))
	for _, row := range report.rows {
		for _, column := range columns {
			text = fmt.Appendf(text, "| %s ", strings.Join(row[column], ", "))
		}
		text = append(text, "|\n"...)
	}
	const path = "../bin/attack-report.md"
	if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
		return err
	}
	return os.WriteFile(path, text, 0o600)
}
