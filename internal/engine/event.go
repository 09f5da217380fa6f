package engine

import (
	"bytes"
	"slices"
	"sync"

	"github.com/weftsync/weft/internal/pieces"
	"github.com/weftsync/weft/room/protocol"
)

// EventKind is the type of an event.
type EventKind uint8

const (
	// Join adds a session: Session, Client, Grant.
	Join EventKind = iota + 1
	// Leave removes a session: Session.
	Leave
	// Received is a patch or a reconnect that a session sent: Session, Message.
	Received
	// Regrant changes a session's permission, role and metadata: Session, Grant. Nil metadata leaves it
	// unchanged, and empty metadata clears it.
	Regrant
	// Asked is a request from outside the room: Request. One effect carries the Answer.
	Asked
)

// Event is something that happens to a room. A room's behavior depends only on the sequence of
// events it has applied.
type Event struct {
	Kind    EventKind
	Session string
	Client  string
	Grant   Grant
	Message *protocol.Message // valid only during Apply
	Request *Request
	// Cause is why a session leaves. It is empty if the room itself or the client closed the
	// session.
	Cause Cause
	// Now is the event's [Clock] time, assigned when the event was ordered, or 0 if unknown. The
	// room uses it to age its tombstones and, when a client is ahead of the room, to bound the
	// timestamps it may have issued.
	Now int64
	// Limits holds the limits for this event; nil means the state's own. Where events are stored
	// and replayed, as in a cluster's log, the limits are stored with them, because every replay
	// must give the same result.
	Limits *Limits
}

// Effect is an action that a room takes in response to an event.
type Effect struct {
	// To is the receiving session. If it is empty, the effect goes to every session but Except.
	To, Except string
	// One of these is set.
	Frame  protocol.Frame
	Diff   *Diff
	Close  *protocol.Close
	Answer *Answer // for the requester
}

// Held estimates the bytes of memory an effect retains until it is carried out.
func (e *Effect) Held() int {
	if e.Diff != nil {
		const itself, perPage = 512, 8
		return itself + len(e.Diff.presence) + perPage*(len(e.Diff.snapshot.pages)+len(e.Diff.components))
	}
	return e.Frame.Len()
}

// Diff is a patch message too large to build inline: everything written after a timestamp. The code
// that carries out effects builds it without blocking other sessions, and queues the same session's
// later messages behind it.
type Diff struct {
	snapshot *Snapshot
	missed
	presence []byte // an object, or nil
	whole    bool   // build the snapshot's JSON instead of a message
	// components, if any, are sent instead; see newCorrection.
	components []*component
	correction func() protocol.Frame
}

// missed selects what a client is sent when it reconnects.
type missed struct {
	since   float64
	expired int64           // tombstones up to this timestamp are left out
	updated map[string]bool // these components are sent without _exists; see [State.noteUpdated]
	links   bool            // see [appendLinks]
}

// newCorrection returns a message with the current state of the given components, marking missing ones as
// deleted. A nil begins another patch. It is built once for all recipients. For presence, timestamp is noTimestamp.
func newCorrection(components []*component, timestamp int64) *Diff {
	size := 0
	for _, c := range components {
		if c != nil {
			size += c.textSize()
		}
	}
	d := &Diff{snapshot: &Snapshot{timestamp: timestamp, size: size}, components: components}
	d.correction = sync.OnceValue(d.encodeCorrection)
	return d
}

func (d *Diff) encodeCorrection() protocol.Frame {
	list, timestamp := `,"documentPatches":[{`, d.snapshot.timestamp
	if timestamp == noTimestamp {
		list = `,"ephemeralPatches":[{`
	}
	b := append(protocol.BeginPatch(nobody, d.snapshot.size), list...)
	for i, c := range d.components {
		if c == nil {
			b = append(b, "},{"...)
			continue
		}
		b = append(append(comma(b, i == 0 || d.components[i-1] == nil), c.key...), ':')
		if c.kind == live {
			b = c.appendState(b)
		} else {
			b = append(b, `{"_exists":false}`...)
		}
	}
	b = append(b, "}]"...)
	if timestamp != noTimestamp {
		b = protocol.AppendTimestamp(b, timestamp)
	}
	return seal(append(b, '}'))
}

// seal turns b into a frame. It copies b if much of its capacity is unused, because the frame may
// be queued for a slow socket.
func seal(b []byte) protocol.Frame {
	if cap(b) > 2*len(b)+4096 {
		b = slices.Clone(b)
	}
	return protocol.Seal(b)
}

// WholeDiff returns a Diff for a snapshot's JSON, so that it is built the same way as large diffs.
func WholeDiff(s *Snapshot) *Diff { return &Diff{snapshot: s, whole: true} }

// DiffKind is the purpose of a [Diff]. A client that joins may need one of each kind.
type DiffKind uint8

// The kinds of diffs.
const (
	DiffDocument   DiffKind = iota // what the client has missed, or the whole document
	DiffPresence                   // the other clients' presence
	DiffCorrection                 // the actual state of what the client was not allowed to change
)

// Kind returns the diff's purpose.
func (d *Diff) Kind() DiffKind {
	switch {
	case d.correction == nil:
		return DiffDocument
	case d.snapshot.timestamp == noTimestamp:
		return DiffPresence
	}
	return DiffCorrection
}

// Frame builds the message. It returns the zero Frame if there is nothing to send.
func (d *Diff) Frame() protocol.Frame {
	if d.correction != nil {
		return d.correction()
	}
	if d.whole {
		w := appender{b: protocol.Begin(d.snapshot.size + 64)}
		_, _ = d.snapshot.WriteTo(&w) // writing to memory cannot fail
		return protocol.Seal(w.b)
	}
	return diffFrame(d.snapshot.pages, d.snapshot.timestamp, d.changed(), d.missed, d.presence)
}

// Size estimates the message's size in bytes. It may overestimate.
func (d *Diff) Size() int {
	if d.correction != nil || d.whole {
		return d.snapshot.size
	}
	return max(1, d.changed()+len(d.presence))
}

// Bound is like Size, but takes no time and may overestimate by far.
func (d *Diff) Bound() int { return d.snapshot.size + len(d.presence) }

// fewPages is the most pages a document may have for its diffs always to be sized field by field.
const fewPages = 8

// changed estimates the bytes written after since, and may overestimate. It adds up the fields,
// because pages differ widely in size and only one of a component's hundred thousand fields may
// have changed. If every page changed, as for a new client, the document's size saves that work.
func (d *Diff) changed() (size int) {
	s, changed := d.snapshot, 0
	for range pagesAfter(s.pages, d.since) {
		changed++
	}
	if changed > fewPages && changed == len(s.pages) {
		return s.size
	}
	for p := range pagesAfter(s.pages, d.since) {
		for _, c := range p.components {
			size += c.sizeAfter(d.since)
		}
	}
	return size
}

// Same reports whether another diff of the same room yields the same message, so that it need only
// be built once.
func (d *Diff) Same(other *Diff) bool {
	if d.correction != nil || other.correction != nil || d.whole != other.whole || d.updated != nil || other.updated != nil {
		return d == other
	}
	return d.snapshot == other.snapshot && d.whole ||
		!d.whole && d.snapshot.timestamp == other.snapshot.timestamp && d.since == other.since && d.expired == other.expired && d.links == other.links &&
			bytes.Equal(d.presence, other.presence)
}

var nobody = []byte(`""`) // the clientId of the server's own messages

func diffFrame(pages []*page, timestamp int64, size int, m missed, presence []byte) protocol.Frame {
	b := protocol.BeginPatch(nobody, size+size/16+len(presence)) // headroom avoids a copy for the last few bytes
	empty := len(b)
	b = append(b, `,"documentPatches":[`...)
	b, some := appendDiff(b, pages, m)
	if some && m.links {
		b = appendLinks(b, pages, m.since)
	}
	if some {
		b = append(b, ']')
		b = protocol.AppendTimestamp(b, timestamp)
	} else {
		b = b[:empty]
		if presence == nil {
			return protocol.Frame{}
		}
	}
	if presence != nil {
		b = append(b, `,"ephemeralPatches":[`...)
		b = append(pieces.Append(b, presence), ']')
	}
	return seal(append(b, '}'))
}
