package owner

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/flow"
)

// loader fetches what awaited rooms need, so that they delay no other room: a checkpoint, the text of
// a large message, or a goroutine for slow work. Each awaited room has one job at a time. Its result
// comes back through arrivals, and the room proceeds when that is installed. The caller emits the
// outputs.
type loader struct {
	*source
	replica  *replog.Replica
	out      *emitter
	rooms    *residentRooms
	memory   *admission
	watchdog *watchdog
	arrivals chan arrival
	queue    *loadQueue
	tickets  map[string]*loadTicket // of the rooms that are being loaded

	// round ends when a restore makes the running jobs useless. The jobs after that belong to a new one.
	round    context.Context
	endRound context.CancelFunc
}

// arrival is the result of a job that a room has been waiting for. There are three kinds: work that is done (worked), the text
// of a large message (item), and otherwise the room itself.
type arrival struct {
	room string
	// round is the loader's when the job began. The result is stale if the loader has another one now.
	round context.Context
	// memory is reserved for the text or the room. It is nil if there is none.
	memory *reservation
	// err says why there is no text or no room.
	err error
	// rolledBack means that Redis has lost writes to the partition, perhaps to this room.
	rolledBack bool

	worked bool

	item *replog.Item
	text []byte

	before   replog.PartitionCheckpoint // the partition before the room was awaited
	takeover bool                       // the load began before the partition was served
	ticket   *loadTicket                // the load's place in the loadQueue
	replica  *replog.RoomReplica        // the loaded room
}

// maxWaiting is how many bytes may be queued for a partition's awaited rooms. Beyond that the whole
// partition waits.
const maxWaiting = 8 << 20

func newLoader(s *source, rep *replog.Replica, out *emitter, rooms *residentRooms, memory *admission, w *watchdog, q *loadQueue) *loader {
	l := &loader{source: s, replica: rep, out: out, rooms: rooms, memory: memory, watchdog: w, arrivals: make(chan arrival), queue: q, tickets: map[string]*loadTicket{}}
	l.round, l.endRound = context.WithCancel(s.ctx)
	return l
}

// restart makes the jobs in progress stale. The caller must start their rooms' jobs again.
func (l *loader) restart() {
	l.endRound()
	clear(l.tickets)
	l.round, l.endRound = context.WithCancel(l.ctx)
}

func (l *loader) stale(a *arrival) bool { return a.round != l.round }

// startJobs starts the jobs for newly awaited rooms.
func (l *loader) startJobs(names []string) {
	for _, name := range names {
		if l.replica.Rooms[name] != nil {
			l.proceed(name, nil)
			continue
		}
		t := &loadTicket{urgent: &l.memory.shared.urgent, waiting: l.replica.Priority(name)}
		memory := l.memory.admitted[name]
		if memory != nil { // a join or a request will follow
			t.waiting = max(t.waiting, replog.JoinWaits)
		}
		l.tickets[name] = t
		a := arrival{room: name, ticket: t, memory: memory, before: l.replica.Before(name), takeover: l.phase() < serving}
		l.readInBackground(a, l.loadRoom)
	}
}

// raisePriority moves a room's load forward in the queues, now that an item waits for it.
func (l *loader) raisePriority(it *replog.Item) {
	if t := l.tickets[it.Room]; t != nil {
		l.queue.raise(t, it.Priority())
	}
}

// fetch loads rooms that no item is waiting for.
func (l *loader) fetch(names []string) { l.startJobs(l.replica.Fetch(names)) }

// fetchAdmitted loads the admitted rooms. It does not wait for the joins, which may never come.
func (l *loader) fetchAdmitted() {
	if admitted := l.memory.admitted; len(admitted) > 0 {
		l.fetch(slices.Collect(maps.Keys(admitted)))
		clear(admitted)
	}
}

// readInBackground runs a read off the partition's goroutine. The result is valid only if Redis has lost no
// writes, so it checks that after the read.
func (l *loader) readInBackground(a arrival, do func(*arrival)) {
	a.round = l.round
	l.tasks.Go(func() {
		do(&a)
		a.rolledBack = l.rolledBack()
		l.deliver(a)
	})
}

// deliver passes an arrival to the partition's goroutine.
func (l *loader) deliver(a arrival) {
	select {
	case l.arrivals <- a:
	case <-l.ctx.Done():
		a.memory.free()
	}
}

// work runs w once the node has CPU for it.
func (l *loader) work(room string, w *replog.Work, memory *reservation) {
	memory.stopExpiry()
	a := arrival{room: room, worked: true, round: l.round}
	l.tasks.Go(func() {
		job := flow.Work(room, flow.LongWork) // even a short text can take long
		if l.env.CPU.Acquire(l.ctx, job) != nil {
			memory.free()
			return
		}
		done := make(chan struct{})
		go func() {
			defer close(done)
			w.Do()
		}()
		ended := l.watchdog.supervise(done, func() (*replog.Trying, int64) { return w.Trying(), 0 })
		l.env.CPU.Release(job)
		memory.free()
		if ended {
			l.deliver(a)
		}
	})
}

// proceed resumes a room that is in memory. It takes over the memory of a text that was just
// fetched, if any, and frees it once the text is applied.
func (l *loader) proceed(name string, memory *reservation) {
	outputs, need := l.replica.Proceed(name)
	l.rooms.noteChange(name)
	l.out.Add(outputs)
	switch {
	case need.Work != nil:
		l.work(name, need.Work, memory)
		return
	case need.Fetch != nil:
		l.readInBackground(arrival{room: name, item: need.Fetch}, func(a *arrival) {
			a.memory, a.err = l.memory.reserveText(need.Fetch)
			if a.err == nil {
				a.text, a.err = l.Text(need.Edge, need.Fetch)
			}
		})
	}
	memory.free()
}

// install gives a room its result and lets it proceed. It may take over the arrival's memory.
func (l *loader) install(a *arrival) {
	l.rooms.use(a.room, time.Now())
	switch {
	case a.worked:
		l.out.Add(l.replica.CompleteWork(a.room))
		l.memory.reportUsage()
		l.out.diffs.dropAbandoned() // before more work takes the room away again
		l.memory.closeVictims()     // likewise
		l.proceed(a.room, nil)
	case a.item != nil:
		a.item.Text = a.text
		a.item.Lost = a.err != nil
		l.proceed(a.room, a.memory)
		a.memory = nil
	default:
		delete(l.tickets, a.room)
		l.out.Add(l.replica.Arrived(a.room, a.replica, a.err))
		if a.err != nil {
			return
		}
		l.proceed(a.room, nil)
		if a.memory != nil && a.memory.victim {
			l.memory.victims[a.room] = time.Time{}
			l.wake()
		}
		l.memory.reportUsage() // its actual size replaces the reservation
	}
}
