package replog

import (
	"maps"
	"math"
	"slices"
	"sync/atomic"

	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// Replica is the state that a partition's owner computes: the rooms as a pure function of their
// checkpoints and the log. Two nodes that apply the same log produce the same outputs, no matter
// which is the owner or when. No node setting is an input, since each batch carries its own limits.
//
// Rooms do not wait for each other. Items for a room that is being loaded are applied once it is in
// memory.
//
// Two things can go wrong, and each has a few fields here:
//
//   - Redis may lose its latest entries, as in a failover. That is a loss. Clients may have seen what those entries did, so
//     after a loss the rooms skip to timestamps that cannot have been issued. An owner that still has such rooms saves them
//     again, which is a restore. If it is replaced before that, the stretch of the log that nobody can rebuild is a [Void].
//   - An item may make the engine panic, or kill the process. Each attempt to apply it is a try, and after a few it is
//     skipped.
//
// Other packages may read the exported fields, but change them only through methods.
type Replica struct {
	// Rooms are those in memory, by name.
	Rooms map[string]*RoomReplica
	// Awaited are the rooms whose items have to wait, by name.
	Awaited map[string]*awaitedRoom
	// Waiting is the size of those items in bytes.
	Waiting int
	// Edges has every edge that has appended to the log, by incarnation.
	Edges map[string]edgeMark
	// Position is the last entry taken from the log.
	Position ID
	// Lost is the last entry before which Redis may have lost others, or zero if it never has.
	Lost ID

	config ReplicaConfig
	source source
	parser *wire.Parser
	// longText is the length above which a text is applied on another goroutine; see [Work].
	longText int

	// startPosition is the Position at which this replica began.
	startPosition ID
	// restoreUpto is the entry up to which Redis has lost data that is not yet saved again, or zero if there is none.
	restoreUpto ID
	// lastLossCompared is the value of Lost when [Replica.CompareAll] last asked the edges about it.
	lastLossCompared ID
	// voidsAhead are the voids that begin after Position. Each counts as a loss once the replica reaches it.
	voidsAhead []Void

	// tries counts how often each item has made the engine panic; see broken.go.
	tries map[Place]int
	// recordsEntries means that earlier owners have died one after another. The replica then tells its source about each
	// entry before it applies it, so that the next owner knows which one is to blame.
	recordsEntries bool
	// lastRecorded is the last entry that it has told its source about.
	lastRecorded ID
	// trying is the item that is being applied, or nil. A watchdog reads it, to count a try if the engine hangs.
	trying atomic.Pointer[Trying]

	// A temporary replica recomputes only some rooms. It ignores all but onlyRoom, if that is set, and skippedRooms.
	onlyRoom     string
	skippedRooms map[string]*RoomReplica
}

// noLimits configures the parser for messages that edges have already accepted, since buffer length
// is checked there. The value is JavaScript's largest safe integer.
var noLimits = wire.Limits{MaxBufferLength: min(math.MaxInt, 1<<53-1)}

// NewReplica returns the replica of a partition as of a checkpoint.
func NewReplica(base PartitionCheckpoint, s source, c ReplicaConfig) *Replica {
	rep := &Replica{
		Rooms:            map[string]*RoomReplica{},
		Awaited:          map[string]*awaitedRoom{},
		Edges:            map[string]edgeMark{},
		Position:         base.Position,
		Lost:             base.Lost,
		config:           c,
		source:           s,
		parser:           wire.NewParser(noLimits),
		longText:         longText,
		startPosition:    base.Position,
		lastLossCompared: base.Lost,
		voidsAhead:       base.Voids,
		tries:            map[Place]int{},
		recordsEntries:   c.Failures.Deaths >= deathsBeforeRecording,
	}
	maps.Copy(rep.Edges, base.Edges)
	maps.Copy(rep.tries, c.Failures.Tries)
	return rep
}

// checkpoint returns the partition's current state, excluding its rooms.
func (rep *Replica) checkpoint() PartitionCheckpoint {
	return PartitionCheckpoint{Position: rep.Position, Edges: maps.Clone(rep.Edges), Lost: rep.Lost, Voids: rep.voidsAhead}
}

// Verdict is an owner's decision about a batch.
type Verdict int

const (
	Applied   Verdict = iota
	Duplicate         // already applied
	Gap               // an earlier batch is missing
)

// usualOutputs is how many outputs an edit has in a small cluster: an acknowledgement, and one for each edge.
const usualOutputs = 4

// Apply applies an entry and returns its outputs in order. Items for an awaited room have no outputs yet.
func (rep *Replica) Apply(id ID, b *Batch) ([]Output, Verdict) {
	rep.Position = id
	if b.Lossy {
		rep.noteLoss(id)
	}
	rep.enterVoids(id) // each is a loss too
	b.lastLoss = rep.Lost
	mark := rep.Edges[b.Edge]
	switch {
	case b.Number <= mark.Number:
		return nil, Duplicate
	case b.Number > mark.Number+1:
		// The missing batch was lost. A previous owner may have seen it, and applied this one
		// too. So the loss is placed after this entry, at the start of the next millisecond.
		rep.noteLoss(ID{MS: id.MS + 1})
		return nil, Gap
	}
	rep.Edges[b.Edge] = edgeMark{Number: b.Number}
	var out []Output
	for i := range b.Items {
		more := rep.routeItem(Place{ID: id, index: i}, b, &b.Items[i])
		if out == nil {
			out = more // most batches have one item
			continue
		}
		if len(more) > cap(out)-len(out) { // the other items are likely to be of the same kind
			out = slices.Grow(out, len(more)+min(len(more), usualOutputs)*(len(b.Items)-i-1))
		}
		out = append(out, more...)
	}
	return out, Applied
}

// routeItem answers an item that needs no room, queues one whose room is awaited, and applies any other.
func (rep *Replica) routeItem(at Place, b *Batch, it *Item) []Output {
	switch {
	case it.Kind == ItemEdgeGone:
		return rep.edgeGone(at, b, it)
	case it.isWithdrawal():
		return rep.withdraw(at.ID, b.Edge, it)
	case it.isWorkQuery():
		return []Output{{ID: at.ID, Edge: b.Edge, Room: it.Room, Reply: rep.answerWorkQuery(b.Edge, it)}}
	case it.isMemoryQuery():
		return []Output{{ID: at.ID, Edge: b.Edge, Room: it.Room, Reply: rep.answerMemoryQuery(it)}}
	case it.Kind == ItemPeek && rep.Rooms[it.Room] == nil && rep.Awaited[it.Room] == nil:
		return []Output{{ID: at.ID, Edge: b.Edge, Room: it.Room, Reply: &Reply{QueryID: it.QueryID}}}
	}
	if rep.queueIfAwaited(it.Room, at, b, it) {
		return nil
	}
	return rep.applyWithRetry(at, b, it, it.Room)
}

// applyToRoom applies an item to one room, which it loads if necessary. The engine may panic; see [Replica.applyWithRetry].
func (rep *Replica) applyToRoom(id ID, b *Batch, it *Item, name string) []Output {
	if !rep.covers(name) {
		return nil
	}
	r, err := rep.roomOrLoad(name)
	if err != nil {
		return rep.refuse(id, b, it)
	}
	if !id.After(r.Saved) {
		return nil // already in the checkpoint
	}
	return r.noteSent(r.applyItem(rep, id, b, it))
}

// refuse answers an item whose room cannot be loaded.
func (rep *Replica) refuse(id ID, b *Batch, it *Item) []Output {
	switch {
	case it.Kind == ItemEdgeGone:
		return nil // there is nobody to notify
	case it.QueryID != 0:
		return []Output{{ID: id, Edge: b.Edge, Room: it.Room, Reply: &Reply{QueryID: it.QueryID, Answer: []byte(NotLoaded)}}}
	}
	why := wire.Close{Code: wire.CodeInternal, Reason: "room cannot be loaded"}
	return []Output{{ID: id, Edge: b.Edge, Room: it.Room, To: it.Session, Close: &why}}
}

// covers reports whether the replica computes a room. Only a temporary replica leaves any out.
func (rep *Replica) covers(room string) bool {
	return (rep.onlyRoom == "" || rep.onlyRoom == room) && rep.skippedRooms[room] == nil
}

// edgeGone removes all sessions of a dead edge. The edge is notified in case it was only paused, so
// that its clients reconnect.
func (rep *Replica) edgeGone(at Place, b *Batch, it *Item) (out []Output) {
	rep.Edges[it.goneEdge()] = edgeMark{Number: math.MaxUint64, Gone: max(1, at.ID.MS)}
	for other, mark := range rep.Edges {
		if mark.Gone != 0 && mark.Gone+GoneEdgeTTL < at.ID.MS {
			delete(rep.Edges, other)
		}
	}
	names := rep.source.Live()
	names = slices.AppendSeq(names, maps.Keys(rep.Rooms))
	names = slices.AppendSeq(names, maps.Keys(rep.Awaited))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		at.room = name
		if !rep.queueIfAwaited(name, at, b, it) {
			out = append(out, rep.applyWithRetry(at, b, it, name)...)
		}
	}
	return out
}

// NewRoom builds a room from its checkpoint, which is nil if there is none. It can be slow, so it
// may be called from any goroutine.
func (rep *Replica) NewRoom(name string, c *RoomCheckpoint) *RoomReplica {
	r := newRoomReplica(name, c)
	if rep.config.Notify {
		mark := room.NoticeMark{}
		if c != nil {
			mark = c.Snapshot.Noticed()
		}
		r.State.Notify(mark)
	}
	if rep.config.Record {
		r.State.KeepChanges()
	}
	return r
}

// roomOrLoad returns a room, loading it from its checkpoint if necessary.
func (rep *Replica) roomOrLoad(name string) (*RoomReplica, error) {
	if r := rep.Rooms[name]; r != nil {
		return r, nil
	}
	c, err := rep.source.Load(name)
	if err != nil {
		return nil, err
	}
	r := rep.NewRoom(name, c)
	rep.Rooms[name] = r
	return r, nil
}
