package owner

import (
	"context"
	"errors"
	"time"

	"github.com/weftsync/weft/cluster/internal/archiver"
	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/nodeenv"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/flow"
)

// partition is an owned partition. One goroutine applies its log to the replica, from the claim
// until it is handed over or another node claims it. That goroutine passes each event to the parts
// below, whose methods only it may call unless they say otherwise.
type partition struct {
	*tenure
	all      *Ownership
	replica  *replog.Replica
	source   *source
	queue    *entryQueue
	log      *logState
	events   *reporter
	out      *emitter
	rooms    *residentRooms
	edges    *expeller
	memory   *admission
	watchdog *watchdog
	loader   *loader
	saver    *saver
	restorer *restorer
	handover *handover
	finished chan struct{}
}

func newPartition(o *Ownership, number int, c claimed) *partition {
	t := newTenure(o.env, &o.config, o.verifier, number, c.epoch)
	t.archive = o.config.Archiver.Partition(archiver.Owner{Fence: t.fenceOf(), Previous: c.previousEpoch, Confirm: t.confirm, Refused: t.refused, Wake: t.wake})
	p := &partition{tenure: t, all: o, finished: make(chan struct{})}
	p.queue = newEntryQueue(number, o.readers.wake)
	p.log = newLogState(t, c.base.Position, c.version)
	p.events = newReporter(t, c.deliveredUpto)
	p.source = &source{tenure: t, log: p.log, loadFailureLog: &o.loadFailureLog, awaitSave: func() { p.saver.await() }}
	p.replica = replog.NewReplica(c.base, p.source, replog.ReplicaConfig{
		OnViolations: p.events.violations, OnStale: p.events.stale, OnEvent: p.events.onEvent(), Notify: o.config.Webhooks != nil, Failures: c.failures, BeforeApply: o.config.BeforeApply,
		OnRecorded: p.recorded, Record: t.archive != nil, ClaimWork: o.memoryQueue.work.answer,
		Admit: func(room string, bytes int) replog.Admission { return p.memory.admit(room, bytes) },
		Grew:  func(room, session string, bytes int) { p.memory.limitGrowth(room, session, bytes) },
	})
	p.out = newEmitter(t, p.replica, p.events, c.deliveredUpto)
	p.rooms = newResidentRooms(t, p.replica)
	p.edges = &expeller{tenure: t, replica: p.replica, expelled: map[string]time.Time{}}
	p.memory = newAdmission(t, p.replica, o.memoryQueue, p.rooms, &p.log.Backlog)
	p.rooms.underPressure = p.memory.underPressure
	p.watchdog = &watchdog{tenure: t, deaths: c.failures.Deaths, abandon: func() { o.readers.remove(p.queue); o.ended(p) }}
	p.loader = newLoader(p.source, p.replica, p.out, p.rooms, p.memory, p.watchdog, o.loadQueue)
	p.saver = newSaver(t, p.replica, p.log, p.rooms, o.savers, p.out.barrier, p.memory.mustSave)
	p.memory.erasing = p.saver.hasTrimTarget
	p.memory.rewriting = func() bool { return p.saver.rewriting }
	p.restorer = &restorer{tenure: t, replica: p.replica, log: p.log, out: p.out, loader: p.loader, saver: p.saver}
	p.handover = newHandover(t, p.replica, p.saver, o.handOvers, c.from)
	p.handover.waitingForMemory = func() int { return len(p.memory.waiting()) }
	return p
}

// run runs the partition until it ends.
func (p *partition) run(c claimed) {
	defer close(p.finished)
	defer p.all.ended(p)
	defer p.out.notifyReplaced()
	defer p.archive.Close()
	defer p.tasks.Wait()
	defer p.cancel()
	defer p.saver.checkTimer.Stop()
	defer p.memory.weight.Set(p.env.Memory, driver.Footprint{})
	defer p.all.readers.remove(p.queue)
	p.events.hooks.start()
	if p.archive != nil && c.unknown == nil {
		p.archive.Lost(c.base.Lost)
		p.tasks.Go(func() { p.archive.Run(p.ctx) })
	}
	if err := p.load(c); err == nil {
		p.serve()
	} else if p.ctx.Err() == nil {
		p.env.Log.Error("a partition cannot be loaded; retrying", "partition", p.number, "error", err)
	}
}

// load takes the partition from its claim to serving, or to stopped.
func (p *partition) load(c claimed) error {
	began := time.Now()
	if c.unknown != nil {
		p.stop("the start position of its log", c.unknown)
	} else if err := p.replay(c.from != ""); err != nil {
		return err
	}
	if p.phase() != stopped {
		p.loader.fetch(c.recent)
		if p.config.Webhooks != nil { // rooms that are not in use may have unreported changes
			p.loader.fetch(p.source.Live())
		}
		p.all.readers.add(p.queue, p.replica.Position)
		p.all.markResumed(p.number)
		p.enter(serving)
		c.recordOrigin(p.tenure, began)
	}
	p.log.noteLatest()
	p.memory.reportUsage()
	p.watchdog.replayed = p.replica.Position
	p.watchdog.survived(p.replica)
	p.handover.notifyTaken()
	p.edges.expel()
	return nil
}

// replay applies the log up to its current end.
func (p *partition) replay(caughtUp bool) error {
	if !caughtUp {
		if err := p.retry("cannot determine what the previous owner sent", p.config.Inbox.CaughtUp); err != nil {
			return err
		}
	}
	p.enter(replaying)
	began := time.Now()
	count := 0
	err := p.source.read(p.replica.Position, replog.ID{}, func(entries []logEntry) bool {
		count += len(entries)
		p.config.Outbox.AwaitSpace(p.ctx) // a replay may resend a lot at once
		p.process(entries)
		return p.phase() != stopped
	})
	if err != nil {
		return err
	}
	p.config.Counts.Replayed.Add(int64(count))
	p.config.Counts.ReplayTime.Add(int64(time.Since(began)))
	return p.ctx.Err()
}

// serve is the partition's loop.
func (p *partition) serve() {
	for {
		p.restorer.compare()
		queue := p.queue.entries
		if p.saver.resumePostponedTrim() {
			queue = nil
		}
		select {
		case <-p.ctx.Done():
			return
		case entries := <-queue:
			p.process(p.queue.drain(entries))
		case a := <-p.loader.arrivals:
			p.arrive(a)
			p.watchdog.survived(p.replica)
			p.handover.notifyTaken()
		case <-p.rollbackSuspected:
			p.process(p.queue.drain(nil))
			p.restorer.verify()
		case <-p.woken:
			p.handleWake()
		case <-p.saver.checkTimer.C:
			if p.phase() == stopped && !p.replica.Restoring() {
				return // it will be claimed again
			}
			p.maintain()
		case s := <-p.saver.done:
			p.saver.finish(s)
			p.handover.saved()
		case to := <-p.handover.requests:
			p.handover.consider(to, p.log.Bytes())
		case releaseSlot := <-p.handover.slot:
			over := p.handOver()
			releaseSlot()
			if over {
				return
			}
		}
	}
}

// process applies entries and sends their outputs to the edges.
func (p *partition) process(entries []logEntry) {
	left := false // a session may have left
	p.events.callbacks.Wait(p.ctx.Done())
	for n := range entries {
		e := &entries[n]
		b, ok := p.prepare(e)
		if !ok {
			break
		}
		left = p.apply(e, &b) || left
	}
	p.out.Add(p.memory.dismiss())
	p.out.emit()
	p.env.Load.Count(len(entries))
	if left {
		p.out.diffs.dropAbandoned()
	}
	if lag := p.config.Counts.Lag; lag != nil && p.phase() == serving {
		for n := range entries {
			nodeenv.Observe(lag, p.env.Lease.Age(entries[n].ID))
		}
	}
}

// prepare decodes an entry and does what must precede it. It reports false if the partition has
// stopped.
func (p *partition) prepare(e *logEntry) (b replog.Batch, ok bool) {
	for p.replica.Waiting > maxWaiting && p.ctx.Err() == nil {
		p.out.emit()
		p.memory.publishUrgency(true)
		p.arriveNext(p.ctx)
		p.memory.publishUrgency(false)
	}
	if p.phase() == stopped {
		return b, false
	}
	b, err := e.Batch()
	if err != nil {
		p.out.emit()
		p.stop("entry "+e.ID.String()+" of its log", err)
		return b, false
	}
	if !e.Follows(p.log.last) {
		p.out.emit()
		p.restorer.restore()
	}
	if e.Lossy {
		p.out.emit()
		p.restorer.checkUpto(e.ID)
	}
	return b, true
}

// apply applies an entry and collects its outputs. It reports whether a session may have left.
func (p *partition) apply(e *logEntry, b *replog.Batch) (left bool) {
	now := time.Now()
	p.log.add(e, b, now)
	p.edges.watchEdge(b.Edge)
	awaited := p.replica.Await(b)
	releaseSlot := func() {}
	if len(e.Data) > heavyEntry && len(b.Items) > 0 && p.phase() == serving { // all of the partition's rooms wait for a replay
		releaseSlot = acquireCPU(p.ctx, p.env.CPU, flow.Job{Key: b.Items[0].Room, Size: len(e.Data)})
	}
	outputs, verdict := p.replica.Apply(e.ID, b)
	releaseSlot()
	p.chain.Read(p.log.last)
	for k := range b.Items {
		kind := b.Items[k].Kind
		left = left || kind == replog.ItemLeave || kind == replog.ItemDisconnect || kind == replog.ItemEdgeGone
		if name := b.Items[k].Room; name != "" && kind != replog.ItemPeek { // refused joins must not delay eviction
			if kind == replog.ItemJoin && !engine.IsBackend(b.Items[k].Session) {
				p.archive.Joined(name)
			}
			p.rooms.use(name, now)
			p.rooms.noteChange(name)
			p.loader.raisePriority(&b.Items[k])
		}
	}
	p.config.Counts.Applied.Add(1)
	if verdict == replog.Duplicate {
		p.config.Counts.Duplicates.Add(1)
	}
	p.out.AddEntry(p.replica, e.ID, b.Edge, outputs, verdict)
	p.loader.startJobs(awaited)
	p.loader.fetchAdmitted()
	return left
}

const (
	// heavyEntry is the size in bytes above which an entry needs a CPU slot, like the node's other heavy work.
	heavyEntry = 2 << 10
	// maxCPUSlotTime releases a CPU slot whose holder is stuck, or waits for Redis.
	maxCPUSlotTime = 20 * time.Millisecond
)

// acquireCPU waits until the job may run, or ctx is done. The caller must call end.
func acquireCPU(ctx context.Context, cpu *flow.CPU, job flow.Job) (end func()) {
	if cpu.Acquire(ctx, job) != nil {
		return func() {}
	}
	return flow.ReleaseWithin(maxCPUSlotTime, func() { cpu.Release(job) })
}

// arrive handles what a room has been waiting for, and sends the resulting outputs.
func (p *partition) arrive(a arrival) {
	defer func() { a.memory.free() }() // unless the loader has taken it over
	switch {
	case p.loader.stale(&a):
		return
	case a.rolledBack:
		p.restorer.restore()
		return
	case errors.As(a.err, new(*format.UnknownError)):
		p.stop("the checkpoint of a room", a.err) // the room stays awaited
		return
	}
	p.loader.install(&a)
	if errors.Is(a.err, archiver.ErrNotFetched) {
		p.saver.trimPast(p.replica.Position) // or the next owner would apply what was refused
	}
	if p.phase() == serving {
		p.out.Add(p.replica.Compare(a.room))
	}
	p.out.emit()
	p.out.diffs.dropAbandoned()
	p.saver.arrived()
}

// arriveNext blocks the partition until the next arrival, and handles it. It reports false if ctx ends first.
func (p *partition) arriveNext(ctx context.Context) bool {
	select {
	case a := <-p.loader.arrivals:
		p.arrive(a)
		return true
	case <-ctx.Done():
		return false
	}
}

// handleWake does what other goroutines wake the partition for.
func (p *partition) handleWake() {
	p.edges.expel()
	p.out.Add(p.memory.dismiss())
	p.out.emit()
	p.handover.notifyTaken()
	p.evictSoon()
	if p.saver.rewriting {
		p.saver.rewrite(p.loader.fetch)
	}
	if p.archive.TakeTrimRequest() {
		p.saver.trimPast(p.replica.Position)
	}
	if pressing := p.saver.mustTrim(); pressing || p.archive != nil {
		p.saver.start(pressing)
	}
}

// evictSoon empties and saves the victims, and evicts what it can, if memory is short.
func (p *partition) evictSoon() {
	if p.memory.closeVictims() {
		p.saver.start(true)
	}
	if p.memory.underPressure() {
		p.rooms.evict()
		p.memory.reportUsage()
	}
}

// recorded passes a change on to the archive.
func (p *partition) recorded(id replog.ID, r *replog.Recorded) {
	p.archive.Changed(id, r)
	if r.Erased {
		p.saver.trimPast(id)
	}
}

// maintain does the work that is due once per save interval.
func (p *partition) maintain() {
	p.saver.checkTimer.Reset(p.saver.untilCheck())
	if len(p.replica.Rooms) > 0 && !p.saver.busy() {
		p.config.Counts.SaveChecks.Add(1)
	}
	p.edges.expel()
	p.restorer.check()
	p.events.requestNotices(p.replica.Rooms)
	if !p.saver.busy() {
		p.rooms.discardGone()
	}
	p.memory.closeVictims()
	p.rooms.evict()
	p.memory.reportUsage()
	p.memory.publishUrgency(false)
	p.rooms.noteOldest()
	p.saver.rewrite(p.loader.fetch)
	p.saver.start(p.saver.mustTrim())
	if !p.replica.Restoring() { // a room that is not saved yet would be left out
		p.archive.Lost(p.replica.Lost)
	}
}

// stop stops the partition because of unreadable data.
func (p *partition) stop(what string, err error) {
	p.enter(stopped)
	p.all.readers.remove(p.queue)
	p.saver.checkTimer.Reset(stoppedRetryDelay)
	p.all.stop(p.number, what, err)
}

// handOver applies what has been read and gives the partition away. It reports false if this node
// still owns it.
func (p *partition) handOver() bool {
	defer p.handover.reset()
	to, due := p.all.successor(p.number, p.handover.to)
	if !due {
		return false
	}
	p.handover.to = to
	began := time.Now()
	allowance := p.handover.slots.allowance()
	p.all.readers.remove(p.queue)
	for len(p.queue.entries) > 0 {
		p.process(p.queue.drain(nil))
	}
	p.all.memoryQueue.pause(&p.memory.shared, p.handover.mayLeaveLoads())
	defer p.all.memoryQueue.pause(&p.memory.shared, false)
	p.finishAwaited()
	err := p.handover.release(p.out.barrier(), p.restorer.check, p.rooms.inUse)
	if err == nil {
		p.all.markMoved(p.number)
		p.handover.complete(began, allowance)
		return true
	}
	if checkpoint.IsRolledBack(err) {
		p.restorer.restore()
	}
	if p.ctx.Err() != nil {
		return true
	}
	p.env.Outages.Failed("partitions cannot be handed over", err)
	if p.phase() != stopped {
		p.all.readers.add(p.queue, p.replica.Position)
	}
	return false
}

// finishAwaited waits for the awaited rooms for as long as they make progress. With a limit on the
// total time, a room with a long backlog would make every attempt fail.
func (p *partition) finishAwaited() {
	const poll = 20 * time.Millisecond // a load may enter the memory queue instead of arriving
	p.memory.publishUrgency(true)
	defer p.memory.publishUrgency(false)
	for progress := time.Now(); !p.handover.settled() && time.Since(progress) < handOverTimeout && p.ctx.Err() == nil; {
		ctx, cancel := context.WithTimeout(p.ctx, poll)
		if p.arriveNext(ctx) {
			progress = time.Now()
		}
		cancel()
	}
}
