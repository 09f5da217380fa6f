package archiver

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/storage/writebehind"
)

// Two kinds of idle room go cold before ColdAfter. While Redis is short of memory, that is any room, the oldest first. And a
// room that a backend has brought into Redis leaves as soon as the archive has it, because a bulk job would fill a Redis that
// hides its limit. Each cooling stores a snapshot, so that does not hold for a room that was in use within ColdAfter.

const (
	maxConcurrentEarlyCools = 16
	// maxOldest bounds the rooms that one search for the oldest returns.
	maxOldest = 10_000
	// earlyCoolInterval is the shortest time between two rounds.
	earlyCoolInterval = 200 * time.Millisecond
	// failurePause is the time between two rooms while cooling keeps failing.
	failurePause = 50 * time.Millisecond
)

// roomUser says who has used a room since it came into Redis.
type roomUser int

const (
	unknownUser roomUser = iota
	onlyBackends
	someClient
)

// Joined notes that a client has joined a room.
func (p *Partition) Joined(name string) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.users[name] = someClient
}

// thawed notes that a room comes into Redis. lastUse is its position in the archive, and zero for a new room.
func (p *Partition) thawed(name string, lastUse replog.ID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.users[name] == unknownUser && p.env.Lease.Age(lastUse) >= p.config.ColdAfter {
		p.users[name] = onlyBackends
	}
}

// CoolsEarly reports whether a room goes cold once it is idle, so that the owner must not keep it in memory.
func (p *Partition) CoolsEarly(name string) bool {
	if p == nil || !p.permit.valid() {
		return false
	}
	p.mu.Lock()
	user := p.users[name]
	p.mu.Unlock()
	return user == onlyBackends || p.redisIsShort()
}

// Idle notes that a room has no sessions. While Redis is short of memory, its changes are then archived at once.
func (p *Partition) Idle(name string) {
	if p == nil || !p.permit.valid() || !p.redisIsShort() {
		return
	}
	p.checkRoom(name, func(r *tracked) bool {
		if r.State() == writebehind.Waiting { // a failed write keeps its backoff
			r.MarkDue()
			flow.Wake(p.woken)
		}
		return true
	})
}

// TakeTrimRequest reports, once, that a room cannot go cold until the log is trimmed.
func (p *Partition) TakeTrimRequest() bool { return p != nil && p.wantsTrim.Swap(false) }

func (p *Partition) redisIsShort() bool { return p.config.RedisIsShort(p.number) }

// idleRoom is a room in Redis that its owner does not have in memory.
type idleRoom struct {
	partition *Partition
	name      string
	lastUse   replog.ID // zero if it is not known
}

// earlyCoolLoop removes rooms from Redis before ColdAfter, until ctx ends.
func (a *Archiver) earlyCoolLoop(ctx context.Context) {
	var oldest []idleRoom // from the last search
	var searchAt time.Time
	fruitless := flow.Backoff{First: earlyCoolInterval, Max: 2 * time.Second}
	for flow.Sleep(ctx, earlyCoolInterval, nil) {
		if !a.permit.valid() {
			continue
		}
		partitions := a.runningPartitions()
		a.coolEach(ctx, usedOnlyByBackends(partitions), func(idleRoom) bool { return true })

		short := slices.DeleteFunc(partitions, func(p *Partition) bool { return !p.redisIsShort() })
		if len(short) == 0 {
			continue
		}
		if len(oldest) == 0 && time.Now().After(searchAt) {
			began := time.Now()
			oldest = oldestIdle(ctx, short)
			const restFactor = 10 // a search reads every room's position
			searchAt = time.Now().Add(max(restFactor*time.Since(began), fruitless.Next()))
		}
		var cooled int64
		oldest, cooled = a.coolEach(ctx, oldest, func(r idleRoom) bool { return r.partition.redisIsShort() })
		if cooled > 0 {
			fruitless.Reset()
		} else { // what is left is on masters that have space
			oldest = nil
		}
	}
}

func (a *Archiver) runningPartitions() []*Partition {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Collect(maps.Keys(a.partitions))
}

func usedOnlyByBackends(partitions []*Partition) (rooms []idleRoom) {
	for _, p := range partitions {
		p.mu.Lock()
		for name, user := range p.users {
			if user == onlyBackends && p.rooms[name] == nil {
				rooms = append(rooms, idleRoom{partition: p, name: name})
			}
		}
		p.mu.Unlock()
	}
	return rooms
}

// oldestIdle returns the rooms that have been idle for longest, in that order. It leaves out what it cannot read.
func oldestIdle(ctx context.Context, partitions []*Partition) (rooms []idleRoom) {
	for _, p := range partitions {
		for after, more := "", true; more; {
			var listing []idleRoom
			listing, after, more, _ = p.idleRooms(ctx, after) // the next search tries again
			rooms = append(rooms, listing...)
		}
		if len(rooms) > 2*maxOldest {
			rooms = firstByLastUse(rooms)
		}
	}
	return firstByLastUse(rooms)
}

func firstByLastUse(rooms []idleRoom) []idleRoom {
	slices.SortFunc(rooms, func(a, b idleRoom) int { return a.lastUse.Compare(b.lastUse) })
	return rooms[:min(len(rooms), maxOldest)]
}

// coolEach cools the rooms in order for which wanted is true when their turn comes. It returns the others, and how many rooms
// have left Redis. After a few failures it slows down, but goes on: rooms that always fail become the oldest.
func (a *Archiver) coolEach(ctx context.Context, rooms []idleRoom, wanted func(idleRoom) bool) (rest []idleRoom, cooled int64) {
	var work sync.WaitGroup
	var removals, failures atomic.Int64
	slots := flow.NewSemaphore(maxConcurrentEarlyCools)
	for _, r := range rooms {
		if slots.Acquire(ctx) != nil {
			break
		}
		if !wanted(r) {
			slots.Release()
			rest = append(rest, r)
			continue
		}
		if failures.Load() >= maxConsecutiveFailures && !flow.Sleep(ctx, failurePause, nil) {
			break
		}
		work.Go(func() {
			defer slots.Release()
			switch err := r.partition.coolEarly(r); {
			case err == nil:
				removals.Add(1)
				failures.Store(0)
			case !errors.Is(err, errBusy):
				failures.Add(1)
			}
		})
	}
	work.Wait()
	return rest, removals.Load()
}

// coolEarly cools a room, unless it has been used again or its partition has ended.
func (p *Partition) coolEarly(r idleRoom) error {
	p.running.RLock()
	defer p.running.RUnlock()
	if err := p.checkCoolable(r); err != nil {
		return err
	}
	if p.writing.Acquire(p.ctx) != nil {
		return errBusy
	}
	defer p.writing.Release()
	err := p.cool(p.ctx, r.name)
	p.config.Freed()
	p.mu.Lock()
	defer p.mu.Unlock()
	if used := p.rooms[r.name]; used == nil || !used.resident { // after a failure, the room cools by age
		delete(p.users, r.name)
	}
	return err
}

// checkCoolable returns errBusy if cooling a room would fail, before that costs a read of the archive.
func (p *Partition) checkCoolable(r idleRoom) error {
	isTracked := p.checkRoom(r.name, func(*tracked) bool { return true })
	if isTracked || p.ctx.Err() != nil || !p.isAdopted() || !p.permit.valid() {
		return errBusy
	}
	positions, err := p.config.Checkpoints.Positions(p.ctx, p.number, []string{r.name})
	if err != nil {
		return err
	}
	base, err := p.env.Storing.HGet(p.ctx, p.env.Keys.Base(p.number), "position").Result()
	if err != nil && !errors.Is(err, redis.Nil) {
		return err
	}
	hasSessions, err := p.env.Storing.SIsMember(p.ctx, p.env.Keys.Live(p.number), r.name).Result()
	if err != nil {
		return err
	}
	lastUse, _ := replog.ParseID(positions[0]) // zero without a checkpoint
	trimmed, _ := replog.ParseID(base)         // zero before the first trim
	switch {
	case hasSessions, r.lastUse != replog.ID{} && r.lastUse != lastUse:
		return errBusy
	case lastUse.After(trimmed):
		p.wantsTrim.Store(true)
		p.owner.Wake()
		return errBusy
	}
	return nil
}
