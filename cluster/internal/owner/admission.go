package owner

import (
	"errors"
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/memory/budget"
)

// admission keeps a partition within the node's memory budget. A room has its memory reserved until
// it is loaded. While memory is scarce, a join or a request needs admission and may be refused (admit). A load
// that a log entry already requires, as after a takeover, can only be delayed (see memoryQueue).
//
// A room that does not fit has its sessions closed while it waits, and is a victim once it is loaded.
// A victim admits no joins or requests, and is emptied, saved and evicted. Sessions leave through the
// log, like any other, so memory is never an input of the replica.
type admission struct {
	*tenure
	replica     *replog.Replica
	memoryQueue *memoryQueue
	rooms       *residentRooms
	log         *replog.Backlog
	// erasing reports whether the log must be trimmed soon, as when it has the content of an erased room.
	erasing func() bool
	// rewriting reports whether a node of the previous release waits for the rooms to be rewritten.
	rewriting func() bool

	// admitted has the memory of the rooms that the current entry's queries have admitted, until their loads start.
	admitted map[string]*reservation
	// victims has the time at which each victim's sessions were last closed, or zero if they have not been.
	victims map[string]time.Time
	// weight is what the partition's rooms have reported to the node's budget.
	weight driver.Weight
	// growth is what each session has added since memory became full.
	growth map[string]*growth
	// shared is the partition as the node's memoryQueue sees it.
	shared partitionMemory
}

func newAdmission(t *tenure, rep *replog.Replica, q *memoryQueue, rooms *residentRooms, log *replog.Backlog) *admission {
	return &admission{
		tenure: t, replica: rep, memoryQueue: q, rooms: rooms, log: log,
		erasing: func() bool { return false }, rewriting: func() bool { return false },
		admitted: map[string]*reservation{}, victims: map[string]time.Time{}, shared: partitionMemory{woken: t.woken},
	}
}

// admit answers a [replog.MemoryQuery].
func (a *admission) admit(room string, bytes int) replog.Admission {
	answer := a.answer(room, bytes)
	if answer == replog.MemoryFull {
		a.env.NoteRefusal(a.env.Log, room)
	}
	return answer
}

// answer decides a query. bytes is the size of the room once it is loaded, or 0 if the question is whether it may grow.
func (a *admission) answer(room string, bytes int) replog.Admission {
	b := a.env.Memory
	_, victim := a.victims[room]
	refused := a.refusedLoad(room)
	switch {
	case refused != nil && b.RoomShortage(refused.bytes) == 0: // the memory queue has not seen the free memory yet
		return replog.MemoryBusy
	case victim, refused != nil, bytes <= 0 && b.Full():
		return replog.MemoryFull
	case bytes <= 0 || b == nil || a.replica.Rooms[room] != nil || a.replica.Awaited[room] != nil || a.admitted[room] != nil:
		a.rooms.use(room, time.Now()) // keep it for the item that follows
		return replog.Admitted
	case b.RoomShortage(bytes) == 0 && a.memoryQueue.hasPrecedence():
		return replog.MemoryBusy
	}
	r, err := a.memoryQueue.tryReserve(bytes)
	switch {
	case errors.Is(err, budget.ErrBusy), err != nil && a.memoryQueue.requestRecheck():
		return replog.MemoryBusy
	case err != nil:
		return replog.MemoryFull
	}
	a.admitted[room] = r
	return replog.Admitted
}

// refusedLoad returns a room's load if that was refused and has not finished, or nil.
func (a *admission) refusedLoad(room string) *waitingLoad {
	for _, w := range a.memoryQueue.refusedOf(&a.shared) {
		if w.room == room {
			return w
		}
	}
	return nil
}

// waiting returns the partition's loads that wait for memory.
func (a *admission) waiting() []*waitingLoad { return a.memoryQueue.waitingOf(&a.shared) }

// dismiss returns the outputs that close the sessions of the rooms that were refused.
func (a *admission) dismiss() (out []replog.Output) {
	if len(a.replica.Awaited) == 0 {
		return nil
	}
	for _, w := range a.memoryQueue.refusedOf(&a.shared) {
		dismissal := a.replica.Dismiss(w.room)
		out = append(out, dismissal.Outputs...)
		if dismissal.Moderated {
			w.moderated.Store(true)
		}
	}
	return out
}

// reserveText waits for memory to fetch an item's text. It fails only if the partition ends. It does not use the
// budget's share for handling messages, which a socket may hold while it waits for this very message. Any
// goroutine may call it.
func (a *admission) reserveText(it *replog.Item) (*reservation, error) {
	grant, err := a.env.Memory.Acquire(a.ctx, budget.Ask{For: budget.Loading, Bytes: it.Length, Key: it.Room, Awaited: true})
	if err != nil {
		return nil, err
	}
	return newReservation(grant.Release), nil
}

// publishUrgency publishes whether the partition's loads are required, because its other rooms depend on them: it
// is blocked until they finish, it cannot restore without them, or they keep a log from being trimmed that is
// filling up or has erased content. A rollback also depends on those that wait for memory.
func (a *admission) publishUrgency(blocked bool) {
	restoring := a.replica.Restoring()
	a.shared.stuck.Store(blocked || restoring || a.phase() == stopped)
	holdsUpTrim := len(a.replica.Awaited) > 0 && (restoring || a.erasing() || a.log.HalfFull())
	holdsUpRollback := a.rewriting() && len(a.waiting()) > 0
	urgent := blocked || holdsUpTrim || holdsUpRollback
	wasUrgent := a.shared.urgent.Swap(urgent)
	if urgent && !wasUrgent {
		a.memoryQueue.wake()
	}
}

// underPressure reports whether rooms must be evicted without waiting for the next periodic maintenance or for the
// archive.
func (a *admission) underPressure() bool {
	return len(a.victims) > 0 || a.env.Memory.IsShort()
}

// mustSave reports whether changed rooms have to be saved although a room that waits for memory keeps
// the log from being trimmed. They could not be evicted or archived otherwise.
func (a *admission) mustSave() bool {
	return (len(a.victims) > 0 || len(a.waiting()) > 0) && len(a.replica.Changed()) > 0
}
