package owner

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/nodeenv"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
)

// saved is the result of saving a partition.
type saved struct {
	*replog.Saving
	stored  map[string]any // storage state for the next save, by saved room
	trimmed bool
	failed  bool // for a reason other than losing ownership
	version int  // format version in which the log's base was written
}

// savesAtOnce is how many rooms of a node are saved at the same time.
const savesAtOnce = 8

// save starts to checkpoint the changed rooms and then trim the log, if a save is due or atOnce is
// set. Otherwise it saves only idle rooms. It reports whether it started a save.
func (p *partition) save(atOnce bool) bool {
	base := p.replica.Settled()
	restore := p.restoring()
	awaited := len(p.replica.Awaited) > 0
	if awaited && (atOnce || restore || p.backlog().MustTrim(time.Now())) {
		p.lateTrim.begin(p.replica)
	}
	switch {
	case awaited && p.paused: // a save that cannot trim would only end the pause
		return false
	case p.saving != nil, p.stopped && !restore:
		return false
	}
	// A load holds the base back while it waits for the victims to be saved.
	rewrite := p.rewriting || len(p.victims()) > 0
	changed, due := p.schedule.Plan(p.replica, replog.SaveRequest{Log: p.backlog(), AtOnce: atOnce, Rewrite: rewrite}, time.Now())
	if !due {
		return false
	}
	trimBytes := 0
	for _, e := range p.log.entries {
		if !e.id.After(base.Position) {
			trimBytes += e.size
		}
	}
	if restore {
		trimBytes = -1 // the log in Redis may differ
	}
	if restore || p.redisFull() { // cheapest first, which frees space for the others
		costs := map[string]int{}
		for _, name := range changed {
			costs[name] = p.schedule.Cost(p.replica.Rooms[name], math.MaxInt)
		}
		slices.SortFunc(changed, func(a, b string) int { return cmp.Compare(costs[a], costs[b]) })
	}
	var large []largeText
	for _, x := range p.log.large {
		if !x.id.After(base.Position) {
			large = append(large, x)
		}
	}
	outcome := make(chan saved, 1)
	p.saving = outcome
	p.diffs.over = slices.DeleteFunc(p.diffs.over, isOver)
	builds := slices.Clone(p.diffs.over)
	s := saved{Saving: p.replica.Save(changed), stored: map[string]any{}}
	p.tasks.Go(func() {
		p.store(&s, builds, changed, trimBytes, large)
		outcome <- s
	})
	return true
}

// store waits until pending outputs are sent, including diffs still being built. It then writes the
// checkpoints and, if they cover all changed rooms, trims the log.
func (p *partition) store(s *saved, builds []<-chan struct{}, order []string, trimBytes int, large []largeText) {
	for _, build := range builds {
		select {
		case <-build:
		case <-p.ctx.Done():
			return
		}
	}
	select {
	case <-p.config.Outbox.Flushed():
	case <-p.ctx.Done():
		return
	}
	if !p.calledBack(p.ctx) { // events covered by a checkpoint are never reported again
		return
	}
	if !p.hooks.flush(p.ctx) {
		s.failed = true
		return
	}
	for _, name := range order {
		if !p.storeRoom(s, name) {
			s.failed = true
			return
		}
	}
	if !s.MayTrim(len(s.stored)) {
		return
	}
	s.version = p.config.Written()
	err := p.trim(s, trimBytes, large)
	if err != nil && p.ctx.Err() == nil && !checkpoint.IsFenced(err) && !checkpoint.IsForgotten(err) {
		p.env.Trouble.Note("a log cannot be trimmed", err)
	}
	s.trimmed, s.failed = err == nil, err != nil
}

func (p *partition) storeRoom(s *saved, name string) bool {
	if !enter(p.ctx, p.all.savers) {
		return false
	}
	defer func() { <-p.all.savers }()
	began := time.Now()
	c := s.Rooms[name]
	last, _ := c.Stored.(*checkpoint.Stored)
	turn := func() func() { // with large messages, so that appends never queue behind much
		if done, ok := p.env.Headroom.Of(p.ctx, p.number).Putting.Take(p.ctx, began, schema.LargeParts(c.Snapshot.Size())); ok {
			return done
		}
		return func() {} // the write fails too
	}
	stored, err := p.config.Store.Save(p.ctx, p.fenceOf(), name, &checkpoint.Checkpoint{
		Applied: c.Applied.String(), Snapshot: c.Snapshot, Sessions: c.Sessions, EdgeOf: c.EdgeOf,
		Sent: c.Sent.Encode(), Format: p.config.Written(), Turn: turn,
	}, last)
	switch {
	case err == nil:
		nodeenv.Observe(p.config.Counts.Saving, time.Since(began))
		p.config.Counts.Saves.Add(1)
		p.config.Counts.SaveTime.Add(int64(time.Since(began)))
		p.config.Journal.Saved(name, time.Since(began), nil)
		s.stored[name] = stored
		return true
	case checkpoint.IsFenced(err):
		if !p.handedOver.Load() {
			p.config.Counts.StaleSaves.Add(1)
		}
		p.fence()
	case checkpoint.IsForgotten(err):
		p.requestVerify()
	case p.ctx.Err() == nil:
		p.config.Counts.SaveFailures.Add(1)
		p.config.Journal.Saved(name, time.Since(began), err)
		p.env.Log.Warn("a room cannot be saved; its changes are in the log, and the save will be retried", "room", name, "error", err)
	}
	return false
}

func (p *partition) trim(s *saved, trimBytes int, large []largeText) error {
	base := s.Base
	keys, skipped := trimTexts(large, base)
	args := []any{base.Position.Next().String(), base.Position.String(), base.Encode(s.version), trimBytes, replog.FormatVoids(base.Voids), len(skipped)}
	args = append(args, skipped...)
	for _, at := range s.Tries {
		args = append(args, at.String())
	}
	return p.fencedRun(p.ctx, schema.TrimScript, keys, args...)
}

// saved records the result of a save.
func (p *partition) saved(s saved) {
	p.saving = nil
	if s.failed {
		p.look.Reset(p.schedule.Failed(time.Now()))
	} else {
		p.schedule.Succeeded()
	}
	for name, stored := range s.stored {
		p.replica.Stored(s.Saving, name, stored)
		if p.restoring() {
			p.lastUse[name] = time.Now() // Redis may lose this save too, and has no log entries to make up for it
		}
	}
	p.noteOldest()
	if p.rewriting && !s.failed {
		p.wake() // for the next rooms
	}
	if !s.trimmed {
		return
	}
	p.lateTrim = postponed{}
	p.log.begins, p.baseVersion = s.Base.Position, s.version
	if p.replica.Trimmed(s.Saving) && p.log.last == "" {
		p.chain.Read(s.Base.Position.String())
	}
	n := 0
	for n < len(p.log.entries) && !p.log.entries[n].id.After(s.Base.Position) {
		n++
	}
	p.log.entries = append([]entrySize(nil), p.log.entries[n:]...)
	p.noteLatest()
	p.log.large = slices.DeleteFunc(p.log.large, func(x largeText) bool { return !x.id.After(s.Base.Position) })
	p.log.since = time.Now() // really slightly earlier
}
