package archiver

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/storage/writebehind"
	"github.com/weftsync/weft/room"
)

// Owner connects the archiver to the owner of a partition. Any goroutine may use it.
type Owner struct {
	Fence    checkpoint.Fence
	Previous string // the epoch of the owner before this one
	// Confirm returns an error if another node owns the partition, or Redis has lost some of its data.
	Confirm func(context.Context) error
	// Refused is given the errors of fenced writes.
	Refused func(error)
	// Wake makes the owner save the rooms that [Partition.NeedsCheckpoint].
	Wake func()
}

// Partition archives the rooms of one partition for as long as a node owns it. It is safe for
// concurrent use. The methods that the owner calls do nothing if it is nil.
type Partition struct {
	*Archiver
	owner   Owner
	number  int
	woken   chan struct{} // see writeDue
	readopt chan struct{} // see backgroundLoop
	adopted chan struct{} // closed once born is known

	ctx       context.Context // of Run
	running   sync.RWMutex    // read-locked by the node's tasks while they work on the partition
	wantsTrim atomic.Bool     // see [Partition.TakeTrimRequest]

	mu         sync.Mutex
	born       string // identifies the log, so that positions in another one are not compared with its own
	lost       replog.ID
	rooms      map[string]*tracked
	gone       map[string]bool     // see gone.go
	users      map[string]roomUser // see early.go
	copying    int                 // rooms left to compare
	copyFailed bool                // an application's storage has failed for the last of those
	expedited  bool                // write everything at once
}

// tracked is a room that is in the owner's memory, has unarchived changes, or is being worked on.
type tracked struct {
	// redis is held while the room's keys are written: its tail, its first checkpoint, or its removal.
	// It comes before Partition.mu, which guards the rest.
	redis sync.Mutex

	writebehind.Room[replog.ID]
	delay    time.Duration // how long a change waits
	resident bool          // the owner has the room in memory, or is loading it
	loaded   string        // see [archive.Update.Loaded]
	stored   state         // the last checkpoint; without a snapshot if that has to be read from Redis
	tail     tail
	failure  *room.UnsavedRoom // of the last write to an application's storage, or nil
	corrupt  bool              // the last write has failed because the checkpoint in Redis is corrupt
	write    writer            // for the goroutine that has begun a write
}

// unarchived reports whether the room has changes that the archive lacks.
func (r *tracked) unarchived() bool {
	_, has := r.Since()
	return has
}

// Partition returns the archiver of a partition that has just been claimed. Call [Partition.Run].
func (a *Archiver) Partition(o Owner) *Partition {
	if a == nil {
		return nil
	}
	return &Partition{
		Archiver: a, owner: o, number: o.Fence.Partition, born: strconv.FormatUint(rand.Uint64(), 36), rooms: map[string]*tracked{},
		gone: map[string]bool{}, users: map[string]roomUser{},
		woken: make(chan struct{}, 1), readopt: make(chan struct{}, 1), adopted: make(chan struct{}),
	}
}

// Run works until ctx ends.
func (p *Partition) Run(ctx context.Context) {
	if p == nil {
		return
	}
	p.ctx = ctx
	p.register(true)
	defer p.register(false)
	var tasks sync.WaitGroup
	tasks.Go(func() { p.backgroundLoop(ctx) })
	p.writeDue(ctx, &tasks)
	tasks.Wait()
	p.running.Lock() // waits for the node's tasks
	defer p.running.Unlock()
}

func (p *Partition) isAdopted() bool {
	select {
	case <-p.adopted:
		return true
	default:
		return false
	}
}

func (p *Partition) register(running bool) {
	p.Archiver.mu.Lock()
	defer p.Archiver.mu.Unlock()
	if running {
		p.partitions[p] = true
	} else {
		delete(p.partitions, p)
	}
}

// Close releases the memory of the changes. The owner must have stopped using the partition.
func (p *Partition) Close() {
	if p == nil {
		return
	}
	for _, r := range p.rooms {
		r.Changes.Clear()
	}
}

// backgroundLoop does the low-priority work: it adopts the partition, copies rooms and removes them.
func (p *Partition) backgroundLoop(ctx context.Context) {
	every := min(max(p.config.ColdAfter/4, time.Second), time.Minute)
	var copies copier
	var cold cooler
	retry := flow.Backoff{First: 100 * time.Millisecond, Max: every}
	for adopt := true; ; {
		wait := flow.Next(every, every*time.Duration(p.number)/replog.Partitions)
		if adopt {
			if adopt = p.adopt(ctx) != nil; adopt {
				wait = flow.Retry
			}
		}
		if !adopt {
			if copies.run(ctx, p) != nil {
				wait = min(wait, retry.Next())
			} else {
				retry.Reset()
			}
			cold.run(ctx, p)
			if p.anyGone() {
				wait = min(wait, time.Second)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-p.readopt:
			adopt = true
		case <-time.After(wait):
		}
	}
}

// adopt takes over the rooms that are due.
func (p *Partition) adopt(ctx context.Context) error {
	if err := p.adoptGone(ctx); err != nil {
		return err
	}
	p.mu.Lock()
	born, lost, archive := p.born, p.lost, p.config.Store.ID()
	p.mu.Unlock()
	if at := p.config.Lease.Rollbacks().Last; !at.IsZero() { // it then counts as another archive
		archive += " " + strconv.FormatInt(meta.Clock(at), 10)
	}
	k := p.env.Keys
	reply, err := p.run(ctx, schema.ArchiveAdoptScript, []string{k.Due(p.number), k.Rooms(p.number)}, born, p.owner.Previous, lost.String(), archive).Slice()
	if err != nil {
		return err
	}
	due, _ := reply[len(reply)-1].([]any)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.born, _ = reply[0].(string)
	p.copying = max(p.copying, 1) // until they are counted
	for i := 0; i+1 < len(due); i += 2 {
		name, _ := due[i].(string)
		score, _ := due[i+1].(string)
		since, _ := strconv.ParseFloat(score, 64) // Redis wrote it
		r := p.trackLocked(name)
		p.changedLocked(r, r.Latest(), p.env.Lease.Age(replog.ID{MS: uint64(since)}))
	}
	if !p.isAdopted() {
		close(p.adopted)
	}
	return nil
}

// run runs a fenced script.
func (p *Partition) run(ctx context.Context, script *redis.Script, keys []string, args ...any) *redis.Cmd {
	cmd := p.owner.Fence.Run(ctx, p.env.Storing, p.env.Keys.Prefix, script, keys, args...)
	p.owner.Refused(cmd.Err())
	return cmd
}

func (p *Partition) trackLocked(name string) *tracked {
	r := p.rooms[name]
	if r == nil {
		// Jitter makes the first write earlier, which spreads out rooms that were opened together.
		r = &tracked{write: p.config.Lease.Writer(name), delay: p.delay() - rand.N(p.config.Interval/2+1)}
		r.Changes.Node, p.rooms[name] = &p.bufferedBytes, r
		r.Changes.MemoryLimit = p.env.Memory.Limit()
	}
	return r
}

// delay is a little less than the interval, so that a write ends within that.
func (p *Partition) delay() time.Duration { return p.config.Interval - p.config.Interval/20 }

// untrackLocked removes a room's record if it holds no state.
func (p *Partition) untrackLocked(name string) {
	if r := p.rooms[name]; r != nil && !r.resident && r.State() == writebehind.Saved {
		r.Changes.Clear()
		delete(p.rooms, name)
	}
}

// changedLocked notes that a room has an unarchived change of the given age.
func (p *Partition) changedLocked(r *tracked, at replog.ID, age time.Duration) {
	if !r.unarchived() || at == r.Latest() { // otherwise its time is known already
		flow.Wake(p.woken)
	}
	r.Changed(at, time.Now().Add(-age))
}

// Changed records an entry's effect on a room. The owner calls it in log order, also in a replay.
func (p *Partition) Changed(id replog.ID, c *replog.Recorded) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.trackLocked(c.Room)
	if c.Changed {
		p.changedLocked(r, id, p.env.Lease.Age(id))
	}
	deleted := false // deletions wait for no space, so the checkpoint must free the document's at once
	for _, change := range c.Changes {
		deleted = deleted || change.Kind == document.ChangeDelete
		r.tail.erased = r.tail.erased || change.Kind == document.ChangeErase
		r.Changes.Add(change)
	}
	pressing := r.State() == writebehind.Waiting && (deleted || r.Changes.NeedsEarlyWrite()) // a failed write keeps its backoff
	if c.Urgent || pressing {
		r.MarkDue()
		flow.Wake(p.woken)
	}
	p.untrackLocked(c.Room)
}

// Stored records that Redis has accepted a checkpoint.
func (p *Partition) Stored(name string, c *replog.RoomCheckpoint) {
	p.checkRoom(name, func(r *tracked) bool {
		if r.stored = (state{applied: c.Applied}); r.unarchived() {
			r.stored.snapshot = c.Snapshot
		}
		if r.State() == writebehind.Due {
			flow.Wake(p.woken)
		}
		return true
	})
}

// NeedsCheckpoint reports whether a room must be checkpointed now, because it is due to be archived.
func (p *Partition) NeedsCheckpoint(name string) bool {
	return p.checkRoom(name, func(r *tracked) bool { return r.Awaits(r.stored.applied) })
}

// HasUnarchived reports whether a room has unarchived changes. If it stays in memory, they survive the loss of Redis.
func (p *Partition) HasUnarchived(name string) bool { return p.checkRoom(name, (*tracked).unarchived) }

// checkRoom returns the result of calling f on a room under the lock, or false if the room is not tracked.
func (p *Partition) checkRoom(name string, f func(*tracked) bool) bool {
	if p == nil {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.rooms[name]
	return r != nil && f(r)
}

// Evicted notes that the rooms for which has is false have left the owner's memory.
func (p *Partition) Evicted(has func(name string) bool) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for name, r := range p.rooms {
		if r.resident && !has(name) {
			r.resident, r.stored.snapshot = false, nil
			p.untrackLocked(name)
		}
	}
	maps.DeleteFunc(p.users, func(name string, user roomUser) bool { return user == someClient && !has(name) })
}

// Rewound says that Redis has lost this owner's own writes. Once it has them again, the owner calls [Partition.Lost].
func (p *Partition) Rewound() {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.rooms {
		// The owner saves the rooms that it has in memory again. The others are what Redis has now.
		if r.tail, r.stored = (tail{erased: r.tail.erased}), (state{}); !r.resident {
			r.Rewind(replog.ID{})
		}
	}
	p.lost = replog.ID{}
	flow.Wake(p.readopt)
}

// Lost passes on the position of the last entry before which Redis may have lost data. If that is news, the rooms that
// are now in Redis are compared with the archive.
func (p *Partition) Lost(at replog.ID) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if at != p.lost {
		p.lost = at
		flow.Wake(p.readopt)
	}
}

func (p *Partition) addTo(s *room.ArchiveStatus) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s.Copying += p.copying
	for _, r := range p.rooms {
		if since, has := r.Since(); has {
			s.Lag, s.Pending = max(s.Lag, time.Since(since)), s.Pending+1
		}
	}
}

// Expedite makes the partition write all changes without waiting for the interval. It reports whether
// none is left.
func (p *Partition) Expedite() (done bool) {
	if !p.isAdopted() {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.expedited, done = true, p.copying == 0
	for _, r := range p.rooms {
		done = done && !r.unarchived()
	}
	flow.Wake(p.woken)
	return done
}

// errBusy means that another goroutine is working on a room, or that its owner is using it.
var errBusy = errors.New("the room is in use")

// begin begins a write of a room.
func (p *Partition) begin(name string) (*tracked, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if r := p.trackLocked(name); r.Begin() {
		return r, nil
	}
	return nil, errBusy
}

// end ends a write of the checkpoint c, which is ignored after an error.
func (p *Partition) end(name string, r *tracked, c *state, verified bool, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err != nil {
		r.Fail(time.Now(), flow.Backoff{First: 250 * time.Millisecond, Max: p.config.Interval, Early: 0.5})
	} else if r.Wrote(time.Now(), c.applied, c.snapshot.Timestamp(), verified); !r.unarchived() {
		r.stored.snapshot = nil
	}
	r.delay = p.delay()
	p.untrackLocked(name)
	flow.Wake(p.woken)
}
