package archiver

import (
	"context"
	"errors"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/room"
)

// Owner is a node's hold on a partition. Any goroutine may use it.
type Owner struct {
	Fence    checkpoint.Fence
	Previous string // the epoch of the owner before this one
	// Confirm returns an error if another node owns the partition, or Redis has lost some of its data.
	Confirm func(context.Context) error
	// Refused is given the errors of fenced writes.
	Refused func(error)
	// Wake makes the owner save the rooms that [Partition.Wants].
	Wake func()
}

// Partition archives the rooms of one partition for as long as a node owns it. It is safe for
// concurrent use. The methods that the owner calls do nothing if it is nil.
type Partition struct {
	*Archiver
	owner   Owner
	number  int
	woken   chan struct{} // see writeDue
	readopt chan struct{} // see keep
	adopted chan struct{} // closed once born is known

	mu      sync.Mutex
	born    string // identifies the log, so that positions in another one are not compared with its own
	lost    replog.ID
	rooms   map[string]*tracked
	copying int  // rooms left to compare
	hurry   bool // write everything at once
}

// tracked is a room that is in the owner's memory, has unarchived changes, or is being worked on.
type tracked struct {
	// redis is held while the room's keys are written: its tail, its first checkpoint, or its removal.
	// It comes before Partition.mu, which guards the rest.
	redis sync.Mutex

	resident bool // the owner has the room in memory, or is loading it
	working  bool // it is being written or removed; that goroutine may use write and recovered
	tail

	since   uint64    // time of the oldest unarchived change, in log milliseconds; 0: none
	changed replog.ID // the entry of the latest change
	marked  replog.ID // Redis knows that the changes up to here are due
	stored  replog.ID // the position of the checkpoint
	wanted  replog.ID // the write waits for a checkpoint at this position; zero: it does not
	next    time.Time // when to write
	spread  bool      // a write has been brought forward at random
	urgent  bool      // someone waits for the next write
	failing bool      // the last write has failed
	retry   flow.Backoff

	snapshot  *room.Snapshot // of the checkpoint; nil if it has to be read from Redis
	write     writer
	recovered int64
}

// Partition returns the part for a partition that has just been claimed. Call [Partition.Run].
func (a *Archiver) Partition(o Owner) *Partition {
	if a == nil {
		return nil
	}
	return &Partition{
		Archiver: a, owner: o, number: o.Fence.Partition, born: strconv.FormatUint(rand.Uint64(), 36), rooms: map[string]*tracked{},
		woken: make(chan struct{}, 1), readopt: make(chan struct{}, 1), adopted: make(chan struct{}),
	}
}

// Run works until ctx ends.
func (p *Partition) Run(ctx context.Context) {
	if p == nil {
		return
	}
	p.register(true)
	defer p.register(false)
	var tasks sync.WaitGroup
	tasks.Go(func() { p.keep(ctx) })
	p.writeDue(ctx, &tasks)
	tasks.Wait()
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
		r.drop(p.Archiver, len(r.changes))
	}
}

// keep does the work that nobody waits for: it adopts the partition, copies rooms and removes them.
func (p *Partition) keep(ctx context.Context) {
	every := min(max(p.config.ColdAfter/4, time.Second), time.Minute)
	var copies copier
	var cold cooler
	retry := flow.Backoff{First: 100 * time.Millisecond, Longest: every}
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
	p.mu.Lock()
	born, lost := p.born, p.lost
	p.mu.Unlock()
	k := p.env.Keys
	reply, err := p.run(ctx, schema.ArchiveAdoptScript, []string{k.Due(p.number), k.Rooms(p.number)}, born, p.owner.Previous, lost.String(), p.config.Store.ID()).Slice()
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
		p.dueLocked(p.trackLocked(name), max(1, uint64(since)))
	}
	select {
	case <-p.adopted:
	default:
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
		r = &tracked{write: p.config.Store.writer(name), retry: flow.Backoff{First: 250 * time.Millisecond, Longest: p.config.Interval, Early: 0.5}}
		p.rooms[name] = r
	}
	return r
}

// untrackLocked forgets a room if there is nothing to remember.
func (p *Partition) untrackLocked(name string) {
	if r := p.rooms[name]; !r.resident && !r.working && r.since == 0 {
		r.drop(p.Archiver, len(r.changes))
		delete(p.rooms, name)
	}
}

// dueLocked notes that a room has an unarchived change of the given time.
func (p *Partition) dueLocked(r *tracked, since uint64) {
	if r.since == 0 || since < r.since {
		// The write begins a little early, so that it ends within the interval.
		wait := p.config.Interval - p.config.Interval/20 - p.env.Lease.Age(replog.ID{MS: since})
		if !r.spread { // once is enough to keep rooms that began together apart
			wait, r.spread = wait-rand.N(p.config.Interval/2+1), true
		}
		r.since, r.next = since, time.Now().Add(min(wait, p.config.Interval))
		flow.Wake(p.woken)
	}
}

// Changed takes what an entry has done to a room. The owner calls it in log order, also in a replay.
func (p *Partition) Changed(id replog.ID, c *replog.Recorded) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.trackLocked(c.Room)
	if c.Changed {
		r.changed = id
		p.dueLocked(r, id.MS)
	}
	for _, change := range c.Changes {
		if change.Kind == engine.ChangeErase {
			r.erase(p.Archiver)
		}
		r.add(p.Archiver, change)
	}
	if c.Urgent && r.since != 0 {
		r.urgent, r.next = true, time.Now()
		flow.Wake(p.woken)
	}
	p.untrackLocked(c.Room)
}

// Stored records that Redis has accepted a checkpoint.
func (p *Partition) Stored(name string, c *replog.RoomCheckpoint) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if r := p.rooms[name]; r != nil {
		if r.stored, r.snapshot = c.Applied, nil; r.since != 0 {
			r.snapshot = c.Snapshot
		}
		if r.wanted != (replog.ID{}) {
			flow.Wake(p.woken)
		}
	}
}

// Wants reports whether a room must be checkpointed now, because it is due to be archived.
func (p *Partition) Wants(name string) bool {
	if p == nil {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.rooms[name]
	return r != nil && r.wanted.After(r.stored)
}

// Holds reports whether a room has unarchived changes. If it stays in memory, they survive the loss of Redis.
func (p *Partition) Holds(name string) bool {
	if p == nil {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.rooms[name]
	return r != nil && r.since != 0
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
			r.resident, r.snapshot = false, nil
			p.untrackLocked(name)
		}
	}
}

// Lost passes on the position of the last entry before which Redis may have lost data. again says that
// it has lost this owner's own writes.
func (p *Partition) Lost(at replog.ID, again bool) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if again {
		for _, r := range p.rooms {
			// The owner saves the rooms that it has in memory again. The others are what Redis has now.
			r.marked, r.flushed, r.stored, r.snapshot = replog.ID{}, 0, replog.ID{}, nil
			if !r.resident {
				r.changed, r.wanted = replog.ID{}, replog.ID{}
			}
		}
	}
	if again || at != p.lost {
		p.lost = at
		flow.Wake(p.readopt)
	}
}

func (p *Partition) addTo(s *room.ArchiveStatus) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s.Copying += p.copying
	for _, r := range p.rooms {
		if r.since != 0 {
			s.Pending++
			s.Lag = max(s.Lag, p.env.Lease.Age(replog.ID{MS: r.since}))
		}
	}
}

// Hurry makes the partition write all changes without waiting for the interval. It reports whether
// none is left.
func (p *Partition) Hurry() (done bool) {
	select {
	case <-p.adopted:
	default:
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.hurry, done = true, p.copying == 0
	for _, r := range p.rooms {
		done = done && r.since == 0
	}
	flow.Wake(p.woken)
	return done
}

// errBusy means that another goroutine is working on a room, or that its owner is using it.
var errBusy = errors.New("the room is in use")

// begin reserves a room for the caller, who must call end.
func (p *Partition) begin(name string) (*tracked, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.trackLocked(name)
	if r.working {
		return nil, errBusy
	}
	r.working = true
	return r, nil
}

func (p *Partition) end(name string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.rooms[name].working = false
	p.untrackLocked(name)
	flow.Wake(p.woken)
}
