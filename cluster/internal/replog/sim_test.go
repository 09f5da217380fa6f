package replog

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/room"
)

// world simulates a partition, the nodes that serve it and their clients, with a fake Redis between
// them. A seed determines which of them acts next and what goes wrong. All decision logic is the
// real code.
type world struct {
	rng    *rand.Rand
	guards guards
	trace  []string

	*simRedis                      // current state
	history   []*simRedis          // state before each recent command
	clock     uint64               // ms
	epochs    uint64               // the highest that was ever claimed
	told      ID                   // the last entry that any owner has applied
	streams   map[string][]emitted // by edge
	emitted   map[string]uint64    // bundles, by edge
	late      []entry              // appends that arrive again
	// fragile is the owner while it has the only copy of data that Redis has lost.
	fragile *node

	nodes   []*node
	clients []*simClient
	boots   int
	full    bool            // Redis is full and refuses large writes
	resting bool            // there are no more faults
	gone    map[string]bool // edges whose sessions have been expelled
	dead    []string        // edges still to be expelled
	passed  map[int64]bool  // timestamps that rooms may skip to
	// doubtful means that clients may be asked for data that Redis still has.
	doubtful bool
}

type entry struct {
	id, before ID
	data       []byte
	lossy      bool // see [Batch.Lossy]
}

func (e entry) batch() (Batch, error) {
	b, err := ParseBatch(e.data)
	b.Lossy = e.lossy
	return b, err
}

// emitted is a bundle in an edge's stream.
type emitted struct {
	Bundle
	number uint64 // from 1, across all senders
}

type node struct {
	name   int
	up     bool
	paused bool
	edge   *simEdge
	own    *simOwner
}

type simEdge struct {
	inc      string
	sender   *Sender
	receiver Receiver
	sessions map[string]*simClient
	read     int    // position in its stream
	number   uint64 // of the last bundle
}

type simOwner struct {
	epoch   uint64
	replica *Replica
	fanout  Fanout
	last    ID // the last entry that was read; zero: not known
	fence   checkpoint.Fence
	pending []Bundle // to be emitted, in order
	emitted int      // bundles emitted so far

	arriving []entry                    // the rest of a log read that is in flight
	loading  map[string]*RoomCheckpoint // room loads in flight
	saving   *Saving                    // in progress, or nil
	stored   int                        // rooms that it has stored
	told     int                        // bundles that must be emitted first
}

const (
	simNodes   = 3
	simClients = 4
	simRooms   = 2
)

func newWorld(seed uint64, g guards) *world {
	w := &world{
		rng: rand.New(rand.NewPCG(seed, 1)), guards: g, simRedis: newSimRedis(g),
		streams: map[string][]emitted{}, emitted: map[string]uint64{}, gone: map[string]bool{}, passed: map[int64]bool{},
	}
	for i := range simNodes {
		n := &node{name: i}
		w.nodes = append(w.nodes, n)
		w.boot(n)
	}
	for i := range simClients {
		w.clients = append(w.clients, newSimClient(w, i))
	}
	return w
}

// simLimits returns a node's limits. The last node allows few sessions, and no writes to a room
// with more than a few edits.
func simLimits(node int) room.Limits {
	l := room.Limits{}.WithDefaults()
	if node == simNodes-1 {
		l.MaxSessions, l.MaxDocumentBytes = 2, 1500
	}
	return l
}

func (w *world) note(format string, args ...any) {
	w.trace = append(w.trace, fmt.Sprintf(format, args...))
}

func (w *world) chance(percent int) bool { return w.rng.IntN(100) < percent }

func (w *world) boot(n *node) {
	w.boots++
	n.up, n.paused = true, false
	inc := fmt.Sprintf("n%d.%d", n.name, w.boots)
	n.edge = &simEdge{inc: inc, sender: NewSender(inc, simLimits(n.name)), receiver: Receiver{guards: w.guards}, sessions: map[string]*simClient{}}
	n.own = nil
	w.note("boot %s", inc)
}

// run simulates a number of steps and then lets the world settle.
func (w *world) run(steps int) error {
	for range steps {
		if err := w.step(); err != nil {
			return err
		}
	}
	return w.rest()
}

// step performs one random action.
func (w *world) step() error {
	n := w.nodes[w.rng.IntN(len(w.nodes))]
	if w.chance(10) {
		w.learn(n)
	}
	c := w.clients[w.rng.IntN(len(w.clients))]
	switch p := w.rng.IntN(1000); {
	case p < 240:
		c.act()
	case p < 425:
		w.appendFrom(n, true)
	case p < 580:
		w.ownerReads()
	case p < 600:
		w.ownerLoads(w.active())
	case p < 700:
		w.ownerEmits()
	case p < 880:
		return w.edgeReads(n)
	case p < 930:
		w.ownerSaves(w.ownerOf(n))
	case p < 935:
		w.ownerLooks(w.ownerOf(n))
		w.ownerEvicts(w.ownerOf(n))
	case p < 950:
		w.claim(n)
	case p < 957:
		w.crash(n)
	case p < 965:
		n.paused = n.up && !n.paused && n != w.fragile
		w.note("%s paused %v", n.edge.inc, n.paused)
	case p < 970:
		w.handOff()
	case p < 978:
		w.sendOff()
	case p < 984:
		w.loseBundle(n)
	case p < 990:
		w.forget()
	case p < 994:
		w.arriveLate()
	case p < 996:
		w.full = !w.full
		w.note("Redis full: %v", w.full)
	default:
		if n.up && !n.paused {
			n.edge.sender.Probe()
		}
	}
	return nil
}

// appendFrom appends a node's next batch, or loses the request or the reply.
func (w *world) appendFrom(n *node, faults bool) {
	if !n.up || n.paused {
		return
	}
	s := n.edge.sender
	b := s.Take(w.rng.IntN(2000), w.chance(50) || !faults)
	if b == nil {
		return
	}
	data := EncodeBatch(b, format.Newest)
	fate := 100
	if faults {
		fate = w.rng.IntN(100)
	}
	if fate < 5 || w.full {
		w.note("%s loses request %d, or it is refused", n.edge.inc, b.Number)
		s.Unknown()
		return
	}
	w.store(data)
	switch {
	case fate < 15:
		w.note("%s loses reply %d", n.edge.inc, b.Number)
		s.Unknown()
	case fate < 20:
		w.late = append(w.late, entry{data: data})
		s.Appended(b)
	default:
		s.Appended(b)
	}
}

func (w *world) store(data []byte) {
	w.command()
	w.clock += uint64(w.rng.IntN(3))
	id := ID{w.clock, 0}
	if !id.After(w.generated) {
		id = ID{w.generated.MS, w.generated.Seq + 1}
	}
	w.log = append(w.log, entry{id, w.last, data, w.another})
	if w.another {
		w.passed[id.clock()], w.another = true, false
	}
	w.last, w.generated = id, id
}

// arriveLate stores a duplicate of a much earlier append.
func (w *world) arriveLate() {
	if len(w.late) > 0 {
		w.note("late append")
		w.store(w.late[0].data)
		w.late = w.late[1:]
	}
}

// ownerOf returns n if it believes it is the owner, or else any node that does.
func (w *world) ownerOf(n *node) *node {
	if n.own != nil && n.up && !n.paused {
		return n
	}
	return w.active()
}

// active returns a running node that believes it is the owner. There may be several.
func (w *world) active() *node {
	var list []*node
	for _, n := range w.nodes {
		if n.own != nil && n.up && !n.paused {
			list = append(list, n)
		}
	}
	if len(list) == 0 {
		return nil
	}
	return list[w.rng.IntN(len(list))]
}

// ownerReads lets an owner apply the next entry.
func (w *world) ownerReads() {
	n := w.active()
	if n == nil {
		return
	}
	o := n.own
	if len(o.arriving) == 0 {
		for _, e := range w.log {
			if e.id.After(o.replica.Position) && len(o.arriving) < simReply {
				o.arriving = append(o.arriving, e)
			}
		}
		if !w.resting && w.chance(30) {
			return // the reply is delayed
		}
	}
	if len(o.arriving) == 0 {
		return
	}
	e := o.arriving[0]
	o.arriving = o.arriving[1:]
	if o.last != (ID{}) && e.before != o.last {
		if w.mend(n); n.own != o {
			return
		}
	}
	b, err := e.batch()
	if err != nil {
		panic(err)
	}
	o.replica.Await(&b)
	outputs, v := w.apply(o.replica, e.id, &b)
	if n.own != o {
		return // it found that it is fenced and sends nothing more
	}
	o.last = e.id
	o.fence.Chain.Read(e.id.String())
	w.note("%s (epoch %d) reads %s: %s/%d, %v", n.edge.inc, o.epoch, e.id, b.Edge, b.Number, v)
	if e.id.After(w.told) {
		w.told = e.id
	}
	o.fanout.AddEntry(o.replica, e.id, b.Edge, outputs, v)
	o.queue()
}

// apply applies an entry. After a gap, rooms skip the timestamps that a previous owner may have
// issued.
func (w *world) apply(r *Replica, id ID, b *Batch) ([]Output, Verdict) {
	outputs, v := r.Apply(id, b)
	if v == Gap {
		w.passed[r.Lost.clock()] = true
	}
	return outputs, v
}

// simReply is how many entries a read of the log yields at most.
const simReply = 3

// ownerLoads starts loading an awaited room, or completes the load unless Redis has lost writes
// meanwhile.
func (w *world) ownerLoads(n *node) {
	if n == nil || n.own == nil || len(n.own.replica.Awaited) == 0 {
		return
	}
	names := slices.Sorted(maps.Keys(n.own.replica.Awaited))
	name := names[w.rng.IntN(len(names))]
	if f := n.own.replica; f.Rooms[name] != nil || f.Awaited[name].work != nil {
		w.proceed(n, name)
		return
	}
	c, read := n.own.loading[name]
	if !read {
		n.own.loading[name] = w.rooms[name]
		return
	}
	if w.lookAt(n) != lookWell {
		w.ownerLooks(n)
		return
	}
	w.note("%s (epoch %d) loads %s", n.edge.inc, n.own.epoch, name)
	f := n.own.replica
	delete(n.own.loading, name)
	w.tell(n, f.Arrived(name, f.NewRoom(name, c), nil))
	w.proceed(n, name)
}

// proceed finishes any work on a room, or starts the next.
func (w *world) proceed(n *node, name string) {
	f := n.own.replica
	outputs := f.Worked(name)
	more, _ := f.Proceed(name)
	if n.own != nil {
		w.tell(n, append(outputs, more...))
	}
}

// tell bundles outputs that were delayed relative to other rooms.
func (w *world) tell(n *node, outputs []Output) {
	n.own.fanout.Add(outputs)
	n.own.queue()
}

// queue makes the collected bundles pending. Their diffs are built at once.
func (o *simOwner) queue() {
	for _, b := range o.fanout.Take() {
		for i := range b.Outputs {
			if d := b.Outputs[i].Diff; d != nil {
				b.Outputs[i].Frame = d.Frame()
			}
		}
		o.pending = append(o.pending, *b)
	}
}

// ownerEmits puts one bundle into its edge's stream.
func (w *world) ownerEmits() {
	if n := w.active(); n != nil && len(n.own.pending) > 0 {
		w.emit(n.own)
	}
}

// emit puts an owner's next bundle into its edge's stream.
func (w *world) emit(o *simOwner) {
	b := o.pending[0]
	o.pending = o.pending[1:]
	o.emitted++
	w.emitted[b.Edge]++
	w.streams[b.Edge] = append(w.streams[b.Edge], emitted{b, w.emitted[b.Edge]})
}

// edgeReads lets an edge take the next bundle from its stream.
func (w *world) edgeReads(n *node) error {
	if !n.up || n.paused {
		return nil
	}
	e := n.edge
	if e.read >= len(w.streams[e.inc]) {
		return nil
	}
	b := w.streams[e.inc][e.read]
	e.read++
	if b.number != e.number+1 && !w.guards.noContiguityCheck {
		w.note("%s misses a bundle", e.inc)
		for _, session := range slices.Sorted(maps.Keys(e.sessions)) {
			w.closeSession(n, session)
		}
	}
	e.number = b.number
	if stale, _ := e.receiver.Open(&b.Bundle); stale {
		return nil
	}
	e.sender.Confirmed(b.Confirmed, b.Upto)
	if b.Expected > 0 && !e.sender.Expected(b.Expected, b.Upto) {
		return fmt.Errorf("%s is asked for batch %d, which it has been told is applied", e.inc, b.Expected)
	}
	for _, x := range b.Outputs {
		c := e.sessions[x.To]
		v := e.receiver.Take(&x, c != nil && c.room == x.Room)
		if v.Deliver {
			if err := w.deliver(n, &x); err != nil {
				return err
			}
		}
		if v.Lost {
			for _, session := range slices.Sorted(maps.Keys(e.sessions)) {
				if c := e.sessions[session]; c.room == x.Room && c.joined {
					w.closeSession(n, session)
				}
			}
		}
	}
	return nil
}

func (w *world) deliver(n *node, x *Output) error {
	for _, session := range slices.Sorted(maps.Keys(n.edge.sessions)) {
		c := n.edge.sessions[session]
		if c.room != x.Room || x.To != "" && x.To != session || session == x.Except {
			continue
		}
		if x.Joined {
			c.joined = true
			continue
		}
		if x.Close != nil {
			w.closeSession(n, session)
			continue
		}
		if !c.joined {
			continue
		}
		if x.Frame.IsZero() {
			continue
		}
		if err := c.receive(x.Frame.Text()); err != nil {
			return fmt.Errorf("client %d, session %s, after %s: %w", c.number, session, x.ID, err)
		}
	}
	return nil
}

// closeSession closes a session's socket at its edge.
func (w *world) closeSession(n *node, session string) {
	c := n.edge.sessions[session]
	if c == nil {
		return
	}
	n.edge.remove(session)
	c.closed()
}

// remove removes a session.
func (e *simEdge) remove(session string) {
	room := e.sessions[session].room
	delete(e.sessions, session)
	entered := false
	for _, other := range e.sessions {
		entered = entered || other.room == room && other.joined
	}
	if !entered {
		e.receiver.Forget(room)
	}
	e.sender.Add(Item{Kind: ItemLeave, Room: room, Session: session})
}

// ownerSaves starts a save, stores one room, or trims the log.
func (w *world) ownerSaves(n *node) {
	if n == nil {
		return
	}
	o := n.own
	s := o.saving
	if s == nil {
		if !o.replica.MaySave() {
			return
		}
		names := slices.Sorted(slices.Values(o.replica.Changed()))
		if !w.resting && w.chance(20) {
			names = names[:w.rng.IntN(len(names)+1)] // only the idle rooms
		}
		o.saving, o.stored, o.told = o.replica.Save(names), 0, o.emitted+len(o.pending)
		return
	}
	if o.emitted < o.told {
		return
	}
	o.saving = nil
	if names := slices.Sorted(maps.Keys(s.Rooms)); o.stored < len(names) {
		name := names[o.stored]
		if w.full && w.chance(50) {
			return // Redis has no space for it
		}
		if w.write(n, func(x *simRedis) { x.rooms[name] = s.Rooms[name] }) {
			o.replica.Stored(s, name, nil)
			o.saving, o.stored = s, o.stored+1
		}
		return
	}
	if s.MayTrim(o.stored) && w.write(n, func(x *simRedis) { x.trim(s.Base) }) {
		w.note("%s (epoch %d) trims to %s", n.edge.inc, o.epoch, s.Base.Position)
		if o.replica.Trimmed(s) {
			w.restored(n)
		}
	}
}

// endSave finishes an owner's save in progress.
func (w *world) endSave(n *node) {
	for n.own != nil && n.own.saving != nil {
		for n.own.emitted < n.own.told {
			w.emit(n.own)
		}
		w.ownerSaves(n)
	}
}

// claim makes a node the owner, unless there is a viable owner already.
func (w *world) claim(n *node) {
	if !n.up || n.paused || n.own != nil || w.fragile != nil {
		return
	}
	if owner := w.nodeOf(w.owner); !w.free && owner != nil && owner.own != nil && owner.own.epoch == w.epoch {
		return
	}
	delivered := ID{}
	if w.free {
		delivered = w.cut
	}
	w.command()
	w.epoch, w.link, w.owner, w.free = max(w.epoch, w.epochs)+1, 0, n.edge.inc, false
	w.epochs = w.epoch
	f := w.newReplica()
	f.source = simSource{w, n}
	if w.chance(50) {
		f.longText = w.rng.IntN(200)
	}
	f.BeforeApply = func(room.Event) { // first try only: an item that fails twice is lost, even if acknowledged
		x := f.Trying.Load()
		for work := range f.works() {
			x = cmp.Or(x, work.Trying())
		}
		if x != nil && x.Tries == 0 && !w.resting && w.fragile != n && w.chance(6) {
			w.note("the engine breaks")
			panic("the engine broke")
		}
	}
	n.own = &simOwner{epoch: w.epoch, replica: f, last: f.Position, loading: map[string]*RoomCheckpoint{},
		fanout: Fanout{Owner: n.edge.inc, Epoch: w.epoch, Delivered: delivered},
		fence:  checkpoint.Fence{Epoch: w.epoch, Owner: n.edge.inc, Chain: &checkpoint.Chain{}}}
	w.note("%s claims epoch %d", n.edge.inc, w.epoch)
}

// nodeOf returns an incarnation's node if it is up and not paused.
func (w *world) nodeOf(inc string) *node {
	for _, n := range w.nodes {
		if n.edge.inc == inc && n.up && !n.paused {
			return n
		}
	}
	return nil
}

func (w *world) newReplica() *Replica {
	f := NewReplica(w.base, simSource{w, nil})
	f.guards, f.Tries = w.guards, maps.Clone(w.tries)
	return f
}

// simSource reads the world as an owner does, or directly if n is nil.
type simSource struct {
	w *world
	n *node
}

func (s simSource) Base() PartitionCheckpoint                 { return s.w.base }
func (s simSource) Load(name string) (*RoomCheckpoint, error) { return s.w.rooms[name], nil }
func (s simSource) Live() []string                            { return slices.Sorted(maps.Keys(s.w.rooms)) }
func (s simSource) Text(string, *Item) ([]byte, error)        { return nil, ErrEncoding }
func (s simSource) Begin(ID)                                  {}

// Broke waits for any save in progress.
func (s simSource) Broke(at Place, _, _ string, tries int) {
	if s.n != nil {
		s.w.endSave(s.n)
	}
	s.Note(at, tries)
}

// Note retries until Redis confirms the write or another node is the owner.
func (s simSource) Note(at Place, tries int) {
	for written := s.n == nil; !written && s.n.own != nil; {
		written = s.w.write(s.n, func(x *simRedis) {
			if x.tries[at] = tries; tries == 0 {
				delete(x.tries, at)
			}
		})
	}
}

func (s simSource) History(base, upto ID, yield func(ID, *Batch)) {
	for _, e := range s.w.log {
		if b, err := e.batch(); err == nil && e.id.After(base) && !e.id.After(upto) {
			yield(e.id, &b)
		}
	}
}

// handOff makes the owner finish its pending work and release the partition.
func (w *world) handOff() {
	n := w.nodeOf(w.owner)
	if w.free || n == nil || n == w.fragile || n.own == nil || n.own.epoch != w.epoch {
		return
	}
	for n.own != nil && len(n.own.replica.Awaited) > 0 {
		w.ownerLoads(n)
	}
	for n.own != nil && len(n.own.pending) > 0 {
		w.emit(n.own)
	}
	if n.own != nil && w.chance(50) {
		w.ownerSaves(n)
		w.endSave(n)
	}
	if n.own == nil {
		return
	}
	if w.write(n, func(x *simRedis) { x.free, x.cut = true, n.own.replica.Position }) {
		w.note("%s releases", n.edge.inc)
		n.own = nil
		if w.chance(50) {
			w.claim(w.nodes[w.rng.IntN(len(w.nodes))])
			w.forget()
		}
	}
}

// crash kills a node, discarding its memory, and restarts it.
func (w *world) crash(n *node) {
	if !n.up || n == w.fragile {
		return
	}
	w.note("%s crashes", n.edge.inc)
	w.dead = append(w.dead, n.edge.inc)
	for _, session := range slices.Sorted(maps.Keys(n.edge.sessions)) {
		n.edge.sessions[session].closed()
	}
	w.boot(n)
}

// learn makes a node discover that it was declared dead, and restart.
func (w *world) learn(n *node) {
	if n.up && !n.paused && w.gone[n.edge.inc] {
		w.note("%s learns that it was sent off", n.edge.inc)
		w.crash(n)
	}
}

// sendOff makes an owner log that an edge is gone. The edge may be dead, or may only have been
// silent for too long.
func (w *world) sendOff() {
	n := w.active()
	if n == nil {
		return
	}
	for _, other := range w.nodes {
		if other.paused && !w.gone[other.edge.inc] && w.chance(50) {
			w.dead = append(w.dead, other.edge.inc)
		}
	}
	for _, inc := range w.dead {
		if !w.gone[inc] {
			w.gone[inc] = true
			w.note("%s is sent off", inc)
			n.edge.sender.Add(Item{Kind: ItemEdgeGone, Session: inc})
		}
	}
	w.dead = nil
}

// loseBundle drops an edge's oldest unread bundle, as a bounded stream does when it is full.
func (w *world) loseBundle(n *node) {
	s := w.streams[n.edge.inc]
	if n.edge.read+1 < len(s) {
		w.note("%s's stream is cut", n.edge.inc)
		w.streams[n.edge.inc] = slices.Delete(s, n.edge.read, n.edge.read+1)
	}
}

// rest stops all faults and delivers everything in flight.
func (w *world) rest() error {
	w.note("rest")
	w.resting, w.full = true, false
	for _, n := range w.nodes {
		n.paused = false
	}
	w.sendOff()
	for round := range 60 {
		for _, n := range w.nodes {
			w.learn(n)
			if n.own != nil {
				w.ownerLooks(n)
			}
		}
		if n := w.nodeOf(w.owner); w.free || n == nil || n.own == nil || n.own.epoch != w.epoch {
			for _, n := range w.nodes {
				if n.own != nil && n.own.epoch != w.epoch {
					n.own = nil
				}
			}
			w.claim(w.nodes[0])
		}
		for _, n := range w.nodes {
			if n.own != nil && n.own.epoch != w.epoch {
				n.own = nil // it learned this from its lease
			}
		}
		for _, c := range w.clients {
			c.settle()
		}
		for _, n := range w.nodes {
			if round%5 == 4 {
				n.edge.sender.Probe()
			}
			for n.edge.sender.Pending() {
				w.appendFrom(n, false)
			}
		}
		for i := 0; i <= len(w.log); i++ {
			w.ownerReads()
		}
		for _, n := range w.nodes {
			for n.own != nil && len(n.own.replica.Awaited) > 0 {
				w.ownerLoads(n)
			}
			for n.own != nil && n.own.replica.Forgotten != (ID{}) {
				w.ownerSaves(n)
				w.endSave(n)
			}
		}
		for _, n := range w.nodes {
			for n.own != nil && len(n.own.pending) > 0 {
				w.emit(n.own)
			}
		}
		for _, n := range w.nodes {
			for n.edge.read < len(w.streams[n.edge.inc]) {
				if err := w.edgeReads(n); err != nil {
					return err
				}
			}
		}
	}
	return w.check()
}

// check verifies the invariants that must hold at rest.
func (w *world) check() error {
	owner := w.nodeOf(w.owner)
	if owner == nil || owner.own == nil {
		return errors.New("nobody owns the partition")
	}
	live, replay := owner.own.replica, w.newReplica()
	for _, e := range w.log {
		if b, err := e.batch(); err != nil {
			return err
		} else if e.id.After(replay.Position) {
			w.apply(replay, e.id, &b)
		}
	}
	for i := range simRooms {
		name := roomName(i)
		a, b := document(live, name), document(replay, name)
		if a != b {
			return fmt.Errorf("%s: the owner has %s, a replay %s", name, a, b)
		}
		var snapshot struct {
			State map[string]json.RawMessage
		}
		if err := json.Unmarshal([]byte(a), &snapshot); err != nil {
			return err
		}
		for _, c := range w.clients {
			if c.room != name {
				continue
			}
			if !c.synced || len(c.unacked) > 0 {
				return fmt.Errorf("client %d does not come to rest", c.number)
			}
			for key := range c.acked {
				if snapshot.State[key] == nil {
					return fmt.Errorf("client %d: %s was acknowledged and is lost", c.number, key)
				}
			}
			if want := slices.Sorted(maps.Keys(snapshot.State)); !slices.Equal(want, slices.Sorted(maps.Keys(c.view))) {
				return fmt.Errorf("client %d sees %v of %v", c.number, slices.Sorted(maps.Keys(c.view)), want)
			}
		}
	}
	for _, n := range w.nodes {
		if !n.edge.sender.Idle() {
			return fmt.Errorf("%s does not come to rest", n.edge.inc)
		}
	}
	return nil
}

func document(f *Replica, name string) string {
	r, err := f.room(name)
	if err != nil {
		return err.Error()
	}
	text, _ := r.State.Document().Snapshot().MarshalJSON()
	return string(text)
}

func roomName(i int) string { return fmt.Sprintf("room-%d", i) }

func (w *world) story() string { return strings.Join(w.trace, "\n") }
