package owner

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/nodeenv"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/journal"
)

// partition is an owned partition. One goroutine applies its log to the replica, from the claim
// until it is handed over or another node claims it.
type partition struct {
	all      *Ownership
	env      *nodeenv.Env
	config   *Config
	number   int
	epoch    uint64
	log      *logState
	replica  *replog.Replica
	cause    string        // how it came to this node, for the journal
	caughtUp bool          // this node has received everything that the previous owner sent it
	from     string        // the previous owner, if it is waiting for this node to serve the rooms
	taken    chan struct{} // the new owner serves the rooms
	orphaned time.Time     // see claimed
	recent   []string      // see claimed
	loaded   bool          // the log as of the claim has been applied
	oldest   atomic.Uint64 // time of the oldest change not in a checkpoint, in log ms; 0: none
	chain    checkpoint.Chain
	used     atomic.Bool               // its log has had an entry, under this owner or an earlier one
	verified atomic.Pointer[time.Time] // when Redis last had all that the owner wrote and read

	ctx         context.Context
	cancel      context.CancelFunc
	loadCtx     context.Context // ends at the next restore, which starts the loads again
	cancelLoads context.CancelFunc
	fenced      atomic.Bool // another node owns it; send nothing more
	handedOver  atomic.Bool // handover in progress, so refused writes are expected
	tasks       sync.WaitGroup

	arrivals chan arrival // results for awaited rooms
	stopped  bool         // found unreadable data; see type stopped
	latest   atomic.Int32 // highest version among the log's entries; 0 while loading
	unknown  *format.UnknownError
	// rewriting is set while data in a later format version than the current one is being
	// rewritten.
	rewriting   bool
	baseVersion int // format version of the log's base

	lateTrim, lateHandOver postponed // see busy.go
	paused                 bool      // no entries are taken, so that the awaited rooms can finish

	restores  int       // number of restores
	compared  replog.ID // the latest loss checked with the edges; see compare
	unchecked replog.ID // the entry up to which marks have yet to be removed; see check
	weighed   weighed
	admitted  map[string]*reservation // rooms admitted by the current entry
	growth    map[string]*growth      // by session, while memory is full

	largeRooms atomic.Pointer[[]largeRoom] // see shed.go
	demanded   atomic.Pointer[[]string]    // awaited rooms that clients are waiting for
	urgent     atomic.Bool                 // see noteUrgency
	shedAt     time.Time                   // when a victim's sessions were last closed

	deaths   int          // see claimed; 0: this owner has survived the log
	replayed replog.ID    // the last entry in the log at the claim
	reads    atomic.Int64 // Redis calls attempted by partitionSource

	diffs             wantedDiffs
	queued            atomic.Int64 // bytes in queue
	passed            atomic.Bool  // readers are waiting for space in queue
	unverified        atomic.Bool  // reads are paused: the lease lapsed, so another node may own it
	queue             chan []logEntry
	verifyRequested   chan struct{} // Redis may have lost writes
	forceRestore      atomic.Bool   // restore even if Redis has the end of the chain
	woken             chan struct{} // something needs checking
	handOverTo        chan string   // the incarnation to hand over to; "": any node
	saving            chan saved    // result of the save in progress; nil: none
	look              *time.Timer   // next check whether a save is due
	schedule          replog.SaveSchedule
	callbacks         room.Callbacks
	calling           atomic.Bool          // a goroutine is about to run callbacks
	hooks             *hooks               // nil: there are no webhooks
	noticeRequestedAt map[string]time.Time // when each room was last asked for a change notice
	lastUse           map[string]time.Time
	expelled          map[string]time.Time // when each dead edge was expelled
	finished          chan struct{}
}

// logState is the owner's log bookkeeping outside the replica.
type logState struct {
	begins        replog.ID // the last entry that was trimmed, as far as the owner knows
	last          string    // id of the last entry that was read; empty: not known
	deliveredUpto replog.ID // the previous owner has sent all outputs up to here
	entries       []entrySize
	since         time.Time   // approximate time of entries[0]
	until         time.Time   // approximate time of the last of them
	large         []largeText // the entries' large messages
}

// entrySize is an entry that has not been trimmed.
type entrySize struct {
	id      replog.ID
	size    int
	large   int // bytes stored beside the log
	version int // format version
}

// claimed is the result of a claim.
type claimed struct {
	epoch uint64
	base  replog.PartitionCheckpoint
	// version is the format version of base. If this build cannot read it, unknown is set and base
	// is empty.
	version       int
	unknown       *format.UnknownError
	deliveredUpto replog.ID
	tries         map[replog.Place]int
	deaths        int       // consecutive owners that died before applying the whole log
	suspect       replog.ID // the entry that the last of them was about to apply, if recorded
	// from is the previous owner, if it sent the release to this node. All its other messages came
	// before that by the same route.
	from string
	// orphaned is when the previous owner died, or zero if it did not.
	orphaned time.Time
	recent   []string // rooms that the previous owner had used just before it released the partition
}

func newPartition(o *Ownership, number int, c claimed) *partition {
	p := &partition{
		all: o, env: o.env, config: &o.config, number: number, epoch: c.epoch, log: &logState{begins: c.base.Position, deliveredUpto: c.deliveredUpto}, caughtUp: c.from != "", from: c.from, orphaned: c.orphaned, recent: c.recent,
		arrivals: make(chan arrival),
		diffs:    wantedDiffs{turns: make(chan struct{}, 1)},
		queue:    make(chan []logEntry, maxQueue), verifyRequested: make(chan struct{}, 1), woken: make(chan struct{}, 1),
		handOverTo: make(chan string, 1), taken: make(chan struct{}, 1), lastUse: map[string]time.Time{}, noticeRequestedAt: map[string]time.Time{}, expelled: map[string]time.Time{},
		look:     time.NewTimer(untilLook(o.config.SaveInterval, number)),
		finished: make(chan struct{}), baseVersion: c.version, unknown: c.unknown,
	}
	if c.base.Position != (replog.ID{}) {
		p.log.last = c.base.Position.String() // the next entry follows this one
		p.used.Store(true)
	}
	switch {
	case !c.orphaned.IsZero():
		p.cause = "taken over from a dead node"
	case c.from != "":
		p.cause = "received from another node"
	default:
		p.cause = "claimed while unowned"
	}
	p.verified.Store(new(time.Now()))
	p.ctx, p.cancel = context.WithCancel(o.env.Ctx)
	p.loadCtx, p.cancelLoads = context.WithCancel(p.ctx)
	p.replica = replog.NewReplica(c.base, partitionSource{p})
	p.schedule = replog.SaveSchedule{Interval: o.config.SaveInterval, Unsaved: unsaved, Idle: p.idle}
	p.compared = c.base.Lost
	p.replica.Tries = c.tries
	p.deaths, p.replica.Careful, p.replica.Suspect = c.deaths, c.deaths >= carefulAfter, c.suspect
	p.replica.Admit, p.admitted = p.admit, map[string]*reservation{}
	p.replica.Grew = p.grew
	p.replica.BeforeApply = o.config.BeforeApply
	if c := &o.config; c.OnSessionJoined != nil || c.OnSessionRemoved != nil || c.OnDocumentPatch != nil || c.Webhooks != nil {
		p.replica.OnEvent, p.replica.Notify = p.callBack, c.Webhooks != nil
	}
	p.hooks = newHooks(p)
	return p
}

// untilLook returns the delay until a partition's next save check. Partitions are staggered in
// groups.
func untilLook(every time.Duration, number int) time.Duration {
	const groups = 8
	return flow.Next(every, time.Duration(number%groups)*every/groups)
}

// fence ends the partition without further output, because another node owns it.
func (p *partition) fence() {
	if !p.fenced.Swap(true) && !p.handedOver.Load() {
		p.config.Counts.Fenced.Add(1)
		p.config.Journal.Note(journal.Entry{Kind: journal.Ownership, Cause: "lost", Partitions: []int{p.number}})
		p.env.Log.Info("another node has taken over a partition", "partition", p.number, "epoch", p.epoch)
	}
	p.cancel()
}

// Place and IsFenced implement [delivery.Owner].
func (p *partition) Place() (partition int, epoch uint64) { return p.number, p.epoch }
func (p *partition) IsFenced() bool                       { return p.fenced.Load() }

func (p *partition) wake() {
	flow.Wake(p.woken)
}

// requestVerify makes the partition check whether Redis has lost writes.
func (p *partition) requestVerify() {
	flow.Wake(p.verifyRequested)
}

// run is the partition's main loop.
func (p *partition) run() {
	defer close(p.finished)
	defer p.all.ended(p)
	defer p.farewell()
	defer p.tasks.Wait()
	defer p.cancel()
	defer p.look.Stop()
	defer p.keep(weighed{})
	began := time.Now()
	p.hooks.start()
	if err := p.load(); err != nil {
		if p.ctx.Err() == nil {
			p.env.Log.Error("a partition cannot be loaded; retrying", "partition", p.number, "error", err)
		}
		return
	}
	p.fetchRecent()
	p.fetchUnreported()
	if !p.stopped {
		p.all.readers.add(p, p.replica.Position)
		p.all.reads(p.number)
		p.loaded = true
		took := time.Since(began)
		if !p.orphaned.IsZero() {
			took = time.Since(p.orphaned)
			nodeenv.Observe(p.config.Counts.TakingOver, took)
		}
		p.config.Journal.Note(journal.Entry{Kind: journal.Ownership, Cause: p.cause, Partitions: []int{p.number}, Seconds: took.Seconds()})
	}
	p.noteLatest()
	p.weigh()
	defer p.all.readers.remove(p)
	p.replayed = p.replica.Position
	p.survived()
	p.notifyTaken()
	p.expelDeadEdges()
	var to string            // handover target
	asked := false           // a handover was requested
	var turn <-chan struct{} // nil until ready to hand over
	for {
		p.compare()
		queue := p.queue
		if p.pursueTrim(); p.paused {
			queue = nil
		}
		select {
		case <-p.ctx.Done():
			return
		case entries := <-queue:
			p.process(p.drain(entries))
		case a := <-p.arrivals:
			p.arrive(a)
			p.survived()
			p.notifyTaken()
		case <-p.verifyRequested:
			if p.process(p.drain(nil)); p.forceRestore.Swap(false) || p.forgotten() {
				p.restore()
			}
		case <-p.woken:
			p.expelDeadEdges()
			p.shed()
			if p.rewriting {
				p.rewrite()
			}
			if p.redisFull() {
				p.save(true)
			}
		case <-p.look.C:
			if p.stopped && !p.restoring() {
				return // it will be claimed again
			}
			p.look.Reset(untilLook(p.config.SaveInterval, p.number))
			p.expelDeadEdges()
			p.check()
			p.requestNotices()
			p.evict()
			p.weigh()
			p.noteUrgency(false)
			p.noteOldest()
			p.rewrite()
			p.save(p.redisFull())
		case s := <-p.saving:
			p.saved(s)
			if asked && !(to == "" && p.save(true)) {
				turn = p.all.handing.next
			}
		case to = <-p.handOverTo:
			if !p.mayHandOver(to) {
				break // this ends soon, and the request will be repeated
			}
			first := !asked
			asked = true
			switch {
			case to == "" && (p.saving != nil || p.save(true)):
				// No node is there to replay the log, so save everything for a future owner.
			case first && p.logBytes() > handOverLog && p.save(true):
				// Spare the successor a long replay. A repeated request does not wait for this
				// save.
			default:
				turn = p.all.handing.next
			}
		case <-turn:
			over := p.handOver(to)
			asked, turn, p.lateHandOver = false, nil, postponed{}
			p.all.handing.done <- struct{}{}
			if over {
				return
			}
		}
	}
}

// redisFull reports whether the partition's Redis is full and needs the log's space back.
func (p *partition) redisFull() bool { return p.env.Headroom.Of(p.ctx, p.number).Full() }

// fenceOf returns the identity and chain under which the owner writes.
func (p *partition) fenceOf() checkpoint.Fence {
	return checkpoint.Fence{Partition: p.number, Epoch: p.epoch, Owner: p.env.ID, Chain: &p.chain}
}

// fencedRun runs a fenced script. If it is refused, the partition ends or checks what Redis has
// lost.
func (p *partition) fencedRun(ctx context.Context, script *redis.Script, keys []string, args ...any) error {
	err := p.fenceOf().Run(ctx, p.env.Emitting, p.env.Keys.Prefix, script, keys, args...).Err()
	p.refused(err)
	return err
}

// refused reacts to a write that the fence rejected.
func (p *partition) refused(err error) {
	switch {
	case checkpoint.IsFenced(err):
		p.fence()
	case checkpoint.IsForgotten(err):
		p.requestVerify()
	}
}
