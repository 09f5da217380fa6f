package owner

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/replog"
)

// arrival is a result that a room has been waiting for.
type arrival struct {
	room string
	// If worked is set, the work on the room is done. If item is set, the result is the item's text
	// or an error. Otherwise it is the room loaded from its checkpoint, or an error.
	worked    bool
	replica   *replog.RoomReplica
	item      *replog.Item
	text      []byte
	memory    *reservation // reserved for text or replica
	err       error
	forgotten bool // Redis has lost writes to the partition, perhaps to this room
	restores  int  // the partition's restore count at the time of the request
}

// maxWaiting is how many bytes may be queued for a partition's awaited rooms. Beyond that the whole
// partition waits.
const maxWaiting = 8 << 20

// bring starts fetching what the awaited rooms need.
func (p *partition) bring(t *fanout, names []string) {
	ctx := p.loadCtx
	for _, name := range names {
		if p.replica.Rooms[name] != nil {
			p.proceed(t, name, nil)
			continue
		}
		p.get(arrival{room: name, memory: p.admitted[name]}, func(a *arrival) {
			afford := func(stored int) (err error) {
				if a.memory == nil {
					a.memory, err = p.affordLoad(ctx, name, stored)
				}
				return err
			}
			failed := func() { // other loads can use the memory until Redis is back
				a.memory.free()
				a.memory = nil
			}
			var c *replog.RoomCheckpoint
			if c, a.err = (partitionSource{p}).load(name, afford, failed); a.err == nil {
				a.replica = p.replica.NewRoom(name, c)
			}
		})
	}
}

// fetch loads rooms that no item is waiting for.
func (p *partition) fetch(names []string) {
	names = slices.DeleteFunc(names, func(name string) bool {
		return p.replica.Rooms[name] != nil || p.replica.Awaited[name] != nil
	})
	t := p.newFanout()
	p.bring(&t, p.replica.Fetch(names))
	t.emit()
}

// get runs a read off the partition's goroutine. The result is valid only if Redis has lost no
// writes, so get checks that after the read.
func (p *partition) get(a arrival, do func(*arrival)) {
	a.restores = p.restores
	p.tasks.Go(func() {
		do(&a)
		a.forgotten = p.forgotten()
		p.bringIn(a)
	})
}

// bringIn passes an arrival to the partition's goroutine.
func (p *partition) bringIn(a arrival) {
	select {
	case p.arrivals <- a:
	case <-p.ctx.Done():
		a.memory.free()
	}
}

// work runs w once a worker slot is free. The limit leaves CPU for the small messages of all rooms.
func (p *partition) work(room string, w *replog.Work, memory *reservation) {
	memory.keep()
	a := arrival{room: room, worked: true, restores: p.restores}
	p.tasks.Go(func() {
		if !enter(p.ctx, p.all.workers) {
			memory.free()
			return
		}
		done := make(chan struct{})
		go func() {
			defer close(done)
			w.Do()
		}()
		ended := p.supervise(done, func() (*replog.Trying, int64) { return w.Trying(), 0 })
		<-p.all.workers
		memory.free()
		if ended {
			p.bringIn(a)
		}
	})
}

// proceed resumes a room that is in memory. It takes over the memory of a text that was just
// fetched, if any, and frees it once the text is applied.
func (p *partition) proceed(t *fanout, name string, memory *reservation) {
	outputs, need := p.replica.Proceed(name)
	p.noteChange(name)
	t.Add(outputs)
	switch {
	case need == nil:
	case need.Work != nil:
		p.work(name, need.Work, memory)
		return
	default:
		p.get(arrival{room: name, item: need.Fetch}, func(a *arrival) {
			if a.memory, a.err = p.affordText(need.Fetch); a.err == nil {
				a.text, a.err = partitionSource{p}.Text(need.Edge, need.Fetch)
			}
		})
	}
	memory.free()
}

// arrive handles an arrival and sends the resulting outputs.
func (p *partition) arrive(a arrival) {
	defer func() { a.memory.free() }() // unless proceed has taken it over
	if a.restores != p.restores {
		return // it is being read again
	}
	if a.forgotten {
		p.restore()
		return
	}
	p.lastUse[a.room] = time.Now()
	t := p.newFanout()
	switch {
	case errors.As(a.err, new(*format.UnknownError)):
		p.stop("the checkpoint of a room", a.err) // the room stays awaited
		return
	case a.worked:
		t.Add(p.replica.Worked(a.room))
		p.weigh()
		p.dropAbandonedDiffs() // before more work takes the room away again
		p.closeVictims()       // likewise
		p.proceed(&t, a.room, nil)
	case a.item != nil:
		a.item.Text, a.item.Lost = a.text, a.err != nil
		p.proceed(&t, a.room, a.memory)
		a.memory = nil
	default:
		t.Add(p.replica.Arrived(a.room, a.replica, a.err))
		if a.memory != nil {
			p.weigh() // its actual size replaces the reservation
		}
		if a.err == nil {
			p.proceed(&t, a.room, nil)
		}
	}
	if p.loaded {
		t.Add(p.replica.Compare(a.room))
	}
	t.emit()
	p.dropAbandonedDiffs()
	if p.restoring() {
		p.save(true) // the save may have been waiting for this room
	}
	if p.rewriting && len(p.replica.Awaited) == 0 {
		p.wake()
	}
}

// arriveNext blocks the partition until the next arrival, and handles it.
func (p *partition) arriveNext(ctx context.Context) {
	p.noteUrgency(true)
	defer p.noteUrgency(false)
	select {
	case a := <-p.arrivals:
		p.arrive(a)
	case <-ctx.Done():
	}
}
