package archive

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/weftsync/weft/room"
)

// checkEvery bounds the sample of new snapshots that are checked.
const checkEvery = 10 * time.Second

// checker samples that a snapshot plus the changes after it is the next snapshot.
type checker struct {
	sampled            *rate.Limiter
	due                atomic.Pointer[check]
	running            atomic.Bool
	checks, mismatches atomic.Int64
}

func newChecker() *checker { return &checker{sampled: rate.NewLimiter(rate.Every(checkEvery), 1)} }

// check is a head whose latest snapshot is new.
type check struct {
	id   string
	head head
	from snapshot // the one before; it has no name if that is the empty room
	runs []segment
}

// sample may make a check due, after was has been replaced with h, which adds changes to it.
func (c *checker) sample(id string, was, h *head, changes []room.Change) {
	to, from := h.latest(), snapshot{}
	if n := len(h.Snapshots); n > 1 {
		from = h.Snapshots[n-2]
	} else if !h.Origin {
		return
	}
	if len(was.Snapshots) > 0 && was.latest().Name == to.Name || to.Seq != h.Seq || to.Seq <= from.Seq {
		return
	}
	between := int(to.Seq - from.Seq)
	gap := h.Seq-was.Seq > int64(len(changes)) && between > len(changes)
	runs := slices.DeleteFunc(slices.Clone(h.runs()), func(s segment) bool { return s.Seq <= from.Seq })
	if gap || slices.ContainsFunc(changes[max(0, len(changes)-between):], unreplayable) || len(runs) == 0 || runs[0].after() > from.Seq {
		return
	}
	if !c.running.Load() && c.due.Load() == nil && c.sampled.Allow() {
		c.due.Store(&check{id: id, head: *h, from: from, runs: runs})
	}
}

// DueCheck returns the check that a write has made due, or nil. The caller must run it, where nobody
// waits for it. The check reads a new snapshot back, and compares it with the one before plus the changes
// between them. It first calls afford with the size of each of two documents, and an error ends it.
func (a *Archive) DueCheck() func(ctx context.Context, afford func(bytes int) error) {
	c := a.checker.due.Swap(nil)
	if c == nil {
		return nil
	}
	a.checker.running.Store(true)
	return func(ctx context.Context, afford func(int) error) {
		defer a.checker.running.Store(false)
		err := a.compare(ctx, c, afford)
		if err != nil && (!errors.Is(err, room.ErrBadSnapshot) || errors.Is(err, errMissing)) {
			return // the archive is down, or the room's history has been erased or thinned meanwhile
		}
		if err != nil {
			a.log.Error("a room's history does not add up to its next snapshot", "room", c.id, "error", err)
			a.checker.mismatches.Add(1)
		}
		a.checker.checks.Add(1)
	}
}

// Checks counts the checks that have been made (see [Archive.DueCheck]), and those that failed.
func (a *Archive) Checks() (checks, mismatches int64) {
	return a.checker.checks.Load(), a.checker.mismatches.Load()
}

func (a *Archive) compare(ctx context.Context, c *check, afford func(int) error) (err error) {
	to, size := c.head.latest(), c.from.Size
	for _, s := range c.runs {
		size += s.Size
	}
	if err := afford(int(min(max(size, to.Size), maxObject))); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	got := new(room.Snapshot)
	if c.from.Name != "" {
		if got, err = a.readSnapshot(ctx, c.id, c.from); err != nil {
			return err
		}
	}
	parts, err := a.readRuns(ctx, c.id, &c.head, c.runs)
	if err != nil {
		return err
	}
	want, err := a.readSnapshot(ctx, c.id, to)
	if err != nil {
		return err
	}
	if got, err = got.Replay(slices.Concat(parts...)[c.from.Seq-c.runs[0].after():]); err == nil {
		got, err = got.WithExtras(want.Extras())
	}
	if err != nil || !bytes.Equal(textSum(got), textSum(want)) { // err may quote the document
		return a.damaged(dataPrefix(c.id)+to.Name, errors.New("it is not the snapshot before it plus the changes between them"))
	}
	return nil
}
