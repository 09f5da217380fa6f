package docker

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/weftsync/weft/integration/docker/faults"
)

// chaos reports whether faults run at full length, as in `make chaos`. Nothing else runs then, so
// time limits are enforced too.
func chaos(t testing.TB) bool {
	t.Helper()
	switch v := os.Getenv("WEFT_CHAOS"); v {
	case "":
		return false
	case "long":
		return true
	default:
		t.Fatalf("WEFT_CHAOS is %q: set it to long, or not at all", v)
		return false
	}
}

// expectWithin logs a duration. Its limit is enforced only in a long run.
func expectWithin(t testing.TB, what string, d, limit time.Duration) {
	t.Helper()
	t.Logf("%s: %v", what, round(d))
	if d > limit && chaos(t) {
		t.Errorf("%s: %v, want at most %v", what, d, limit)
	}
}

// report holds measurements and their limits.
type report struct {
	mu   sync.Mutex
	rows []row
}

type row struct{ fault, what, value, limit, verdict string }

func (r *report) add(x row) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.rows = append(r.rows, x)
}

// none records a count that must be zero.
func (r *report) none(t testing.TB, what string, n int) {
	t.Helper()
	r.atMost(t, what, n, 0)
}

// atMost records a count that must not exceed limit.
func (r *report) atMost(t testing.TB, what string, n, limit int) {
	t.Helper()
	x := row{t.Name(), what, fmt.Sprint(n), fmt.Sprint("≤ ", limit), "ok"}
	if n > limit {
		x.verdict = "FAILED"
		t.Errorf("%s: %d, want at most %d", what, n, limit)
	}
	r.add(x)
}

// within records a duration. Its limit is enforced only in a long run.
func (r *report) within(t testing.TB, what string, d, limit time.Duration) {
	t.Helper()
	x := row{t.Name(), what, round(d), "≤ " + limit.String(), "ok"}
	if d > limit {
		x.verdict = "missed"
		if chaos(t) {
			x.verdict = "FAILED"
			t.Errorf("%s: %v, want at most %v", what, d, limit)
		}
	}
	r.add(x)
}

// note records a value that has no limit.
func (r *report) note(t testing.TB, what string, value any) {
	t.Helper()
	if d, ok := value.(time.Duration); ok {
		value = round(d)
	}
	r.add(row{t.Name(), what, fmt.Sprint(value), "", ""})
}

func round(d time.Duration) string {
	if d > 100*time.Millisecond {
		return d.Round(time.Millisecond).String()
	}
	return d.Round(10 * time.Microsecond).String()
}

// result records the checker's findings. Closed sockets get their own row.
func (r *report) result(t testing.TB, result faults.Result) {
	t.Helper()
	r.note(t, "frames with an ack", result.Acked)
	if result.Unseen > 0 {
		r.note(t, "frames that nobody was there to see", result.Unseen)
	}
	if result.Leaps > 0 {
		r.note(t, "rooms that went on from the clock", result.Leaps)
	}
	r.none(t, "acked but missing", result.Of(faults.RuleAcked, faults.RuleUnacked, faults.RuleBack))
	r.none(t, "timestamps twice, frames twice", result.Of(faults.RuleTwice, faults.RuleShared))
	r.none(t, "out of order", result.Of(faults.RuleOrder, faults.RuleGap, faults.RuleAckEarly))
	r.none(t, "divergence", result.Of(faults.RuleDiverged, faults.RuleReplay, faults.RuleContent, faults.RuleUnknown))
	r.none(t, "sockets closed that may not be", result.Of(faults.RuleClosed))
	if n := len(result.Violations); n > 0 {
		var b strings.Builder
		for _, v := range result.Violations[:min(n, 20)] {
			fmt.Fprintln(&b, v)
		}
		t.Logf("the first of %d violations:\n%s", n, b.String())
	}
}

// print writes the table.
func (r *report) print(w io.Writer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	slices.SortStableFunc(r.rows, func(a, b row) int { return cmp.Compare(a.fault, b.fault) })
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "fault\tmeasured\tvalue\tlimit\t")
	last := ""
	for _, x := range r.rows {
		fault := strings.TrimPrefix(x.fault, "TestFaults/")
		if fault == last {
			fault = ""
		} else {
			last = fault
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", fault, x.what, x.value, x.limit, x.verdict)
	}
	_ = table.Flush() // only terminal output
}
