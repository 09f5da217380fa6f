package replog

import (
	"fmt"
	"maps"
	"slices"

	"github.com/weftsync/weft/cluster/internal/checkpoint"
)

// simRedis is the contents of Redis as a value, so that it can be copied before a command and
// rolled back.
type simRedis struct {
	guards    guards
	log       []entry
	last      ID // the log's last entry, according to its metadata
	generated ID // new ids come after this one
	epoch     uint64
	link      uint64
	owner     string // incarnation
	free      bool   // the owner has released
	cut       ID     // all outputs up to here were sent before the release
	base      PartitionCheckpoint
	tries     map[Place]int
	rooms     map[string]*RoomCheckpoint
	another   bool // the history has changed since the last entry
}

// standing is the input to fence.lua: the state that Redis must have.
type standing struct {
	epoch uint64
	owner string
	link  uint64
	read  string
}

func dueOf(f checkpoint.Fence) standing {
	link, read := f.Chain.Due()
	return standing{f.Epoch, f.Owner, link, read}
}

type lookResult int

const (
	lookWell lookResult = iota
	lookForgotten
	lookFenced
)

// look models the check in fence.lua.
func (r *simRedis) look(must standing) lookResult {
	has := must.read == "" || must.read == r.last.String() || must.read == r.base.Position.String() ||
		slices.ContainsFunc(r.log, func(e entry) bool { return e.id.String() == must.read })
	switch {
	case r.guards.noEpochCheck:
	case r.epoch > must.epoch || r.epoch == must.epoch && (r.owner != must.owner || r.free):
		return lookFenced
	case !r.guards.noChain && (r.epoch < must.epoch || r.link < must.link || !has):
		return lookForgotten
	}
	return lookWell
}

func newSimRedis(g guards) *simRedis {
	return &simRedis{guards: g, free: true, tries: map[Place]int{}, rooms: map[string]*RoomCheckpoint{}}
}

func (r *simRedis) clone() *simRedis {
	x := *r
	x.log, x.rooms, x.tries = slices.Clone(r.log), maps.Clone(r.rooms), maps.Clone(r.tries)
	x.base.Edges = maps.Clone(r.base.Edges)
	return &x
}

// trim models trim.lua.
func (r *simRedis) trim(base PartitionCheckpoint) {
	r.base = base
	r.log = slices.DeleteFunc(r.log, func(e entry) bool { return !e.id.After(base.Position) })
	maps.DeleteFunc(r.tries, func(at Place, _ int) bool { return !at.ID.After(base.Position) })
}

// fence models fence.lua.
func (r *simRedis) fence(must standing, next uint64, retake bool) lookResult {
	is := r.look(must)
	if is == lookFenced || is == lookForgotten && !retake {
		return is
	}
	if r.epoch < must.epoch {
		r.epoch, r.link, r.owner, r.free, r.cut = must.epoch, 0, must.owner, false, ID{}
	}
	r.link = max(r.link, next)
	return lookWell
}

// command records the state of Redis before a command.
func (w *world) command() {
	w.history = append(w.history, w.simRedis.clone())
	if len(w.history) > simForgets {
		w.history = w.history[1:]
	}
}

// simForgets is how many commands Redis may forget at once.
const simForgets = 12

// write writes on behalf of a node that believes it is the owner. If the write is refused, it
// handles the refusal and reports false.
func (w *world) write(n *node, do func(*simRedis)) bool {
	f := n.own.fence
	must := dueOf(f)
	next := f.Chain.Next()
	w.command()
	switch w.fence(must, next, false) {
	case lookFenced:
		w.note("%s (epoch %d) is fenced", n.edge.inc, n.own.epoch)
		n.own = nil
		return false
	case lookForgotten:
		w.mend(n)
		return false
	}
	do(w.simRedis)
	if w.chance(10) {
		return false // the reply is lost
	}
	f.Chain.Done(next)
	return true
}

// lookAt runs the fence check for a node that believes it is the owner.
func (w *world) lookAt(n *node) lookResult { return w.look(dueOf(n.own.fence)) }

// ownerLooks makes an owner check whether Redis has lost writes.
func (w *world) ownerLooks(n *node) {
	if n == nil || n.own == nil {
		return
	}
	switch w.lookAt(n) {
	case lookFenced:
		w.note("%s (epoch %d) sees that it is fenced", n.edge.inc, n.own.epoch)
		n.own = nil
	case lookForgotten:
		w.mend(n)
	default:
		if w.fragile == n && n.own.replica.Forgotten == (ID{}) && len(n.own.arriving) == 0 {
			w.fragile = nil // nothing that it wrote or read was lost
		}
	}
}

// mend makes an owner resume the chain and start rewriting everything it knows.
func (w *world) mend(n *node) {
	o := n.own
	for len(o.pending) > 0 {
		w.emit(o)
	}
	f := o.fence
	f.Chain.Read("")
	next := f.Chain.Next()
	w.command()
	if w.fence(dueOf(f), next, true) != lookWell {
		w.note("%s (epoch %d) is fenced", n.edge.inc, o.epoch)
		n.own = nil
		return
	}
	f.Chain.Done(next)
	w.note("%s (epoch %d) mends", n.edge.inc, o.epoch)
	if o.replica.Position.After(w.generated) {
		w.generated, w.last = o.replica.Position, o.replica.Position
	}
	for name := range o.replica.Awaited {
		w.tell(n, o.replica.Worked(name))
	}
	o.replica.Adopt(w.base)
	for _, r := range o.replica.Awaited { // these may lack data from before this node was the owner
		w.doubtful = w.doubtful || slices.ContainsFunc(r.items, func(x awaitingItem) bool { return x.batch.lost == o.replica.Position })
	}
	w.passed[o.replica.Lost.clock()] = true
	o.last, o.saving = ID{}, nil
	clear(o.loading)
}

// restored records that an owner has rewritten everything that Redis lost.
func (w *world) restored(n *node) {
	o := n.own
	if o.last == (ID{}) {
		o.fence.Chain.Read(w.base.Position.String())
	}
	if w.fragile == n {
		w.fragile = nil
	}
}

// ownerEvicts evicts a room, as [partition.evict] does, once its log entries are too old for Redis
// to lose.
func (w *world) ownerEvicts(n *node) {
	if n == nil || n.own == nil || len(w.history) < simForgets {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(n.own.replica.Rooms)) {
		r := n.own.replica.Rooms[name]
		if len(r.EdgeOf) == 0 && !r.Dirty() && !r.applied.After(w.history[0].last) {
			w.note("%s (epoch %d) evicts %s", n.edge.inc, n.own.epoch, name)
			delete(n.own.replica.Rooms, name)
		}
	}
}

// forget rolls Redis back by a few commands, but only if the loss is recoverable: there is an
// owner, and Redis keeps whatever that owner has not applied.
func (w *world) forget() {
	n := w.nodeOf(w.owner)
	if w.free || n == nil || n.own == nil || n.own.epoch != w.epoch || len(w.history) == 0 || w.told.After(n.own.replica.Position) {
		return
	}
	k := w.rng.IntN(len(w.history))
	then := w.history[k]
	for i := range simRooms {
		name := roomName(i)
		upto := n.own.replica.Position
		if r := n.own.replica.Awaited[name]; r != nil {
			upto = r.before.Position // the owner has the room's waiting items
		}
		if n.own.replica.Rooms[name] == nil && w.knownTo(then, name, upto) != w.knownTo(w.simRedis, name, upto) {
			return
		}
	}
	w.note("Redis forgets %d commands: log to %s instead of %s", len(w.history)-k, then.last, w.last)
	w.simRedis, w.history = then, w.history[:k]
	w.another = true
	w.fragile = n
	w.clock++ // that takes longer than a millisecond
	for _, other := range w.nodes {
		if other != n && other.own != nil {
			other.own = nil // its lease ended before there was another owner
		}
	}
}

// knownTo returns a room as computed by replaying r up to a log position.
func (w *world) knownTo(r *simRedis, name string, upto ID) string {
	now := w.simRedis
	defer func() { w.simRedis = now }()
	w.simRedis = r
	f := w.newReplica()
	f.source.History(f.Position, upto, func(id ID, b *Batch) { f.Apply(id, b) })
	x, err := f.room(name)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(document(f, name), x.EdgeOf)
}
