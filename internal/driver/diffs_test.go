package driver

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/output"
	"github.com/weftsync/weft/internal/wire"
)

// slowLink holds back the recipients whose names begin with "slow", until it is opened.
type slowLink struct{ open chan struct{} }

func (l slowLink) Together(a, b string) bool { return a[:4] == b[:4] }
func (l slowLink) Behind(w string) bool {
	select {
	case <-l.open:
		return false
	default:
		return w[:4] == "slow"
	}
}

func (l slowLink) Await(_ context.Context, w string) {
	if l.Behind(w) {
		<-l.open
	}
}

func TestDiffIsNotBuiltForASessionThatHasLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cpu, release := blockedCPU(t)
		var tasks sync.WaitGroup
		var sent atomic.Bool
		d := Diffs[string]{CPU: cpu, Go: tasks.Go, Send: func(string, []string, wire.Frame) { sent.Store(true) }}
		over := d.Want(t.Context(), "r", output.WholeDiff(new(document.Snapshot)), "a")
		synctest.Wait()
		d.Cancel("r", "a")
		<-over
		release()
		if tasks.Wait(); sent.Load() || d.Len() != 0 {
			t.Error("the diff was built or is still pending")
		}
	})
}

func TestSlowRecipientsDelayOnlyThemselves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cpu, release := blockedCPU(t)
		var tasks sync.WaitGroup
		link, sent := slowLink{make(chan struct{})}, make(chan []string)
		d := Diffs[string]{CPU: cpu, Go: tasks.Go, Link: link, Send: func(_ string, to []string, _ wire.Frame) { sent <- to }}
		diff := output.WholeDiff(new(document.Snapshot))
		for _, who := range []string{"slow 1", "fast 1", "slow 2", "fast 2"} {
			d.Want(t.Context(), "r", diff, who)
		}
		expect := func(want ...string) {
			t.Helper()
			if got := slices.Sorted(slices.Values(<-sent)); !slices.Equal(got, want) {
				t.Errorf("sent to %q, want %q", got, want)
			}
		}
		release()
		expect("fast 1", "fast 2")
		close(link.open)
		expect("slow 1", "slow 2")
		tasks.Wait()
	})
}

func TestSearchEndsWithItsOwnerOrItsTimeLimit(t *testing.T) {
	endless := func(ctx output.Context, _ *document.Snapshot) (*document.Snapshot, error) {
		<-ctx.(context.Context).Done()
		return nil, ctx.Err()
	}
	for _, life := range []time.Duration{time.Second, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			cpu, release := blockedCPU(t)
			release()
			owner, cancel := context.WithTimeout(t.Context(), life)
			defer cancel()
			var tasks sync.WaitGroup
			d := Diffs[string]{CPU: cpu, Go: tasks.Go, Send: func(string, []string, wire.Frame) { t.Error("an unfinished search was sent") }}
			began := time.Now()
			d.Want(owner, "r", output.PartDiff(new(document.Snapshot), endless), "a")
			tasks.Wait()
			if took := time.Since(began); took != min(life, RequestTimeLimit) || owner.Err() == nil && d.Len() != 0 {
				t.Errorf("an owner that lives for %v has searched for %v, and has %d diffs pending", life, took, d.Len())
			}
		})
	}
}
