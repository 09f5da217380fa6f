package output

import (
	"bytes"
	"slices"
	"sync"

	"github.com/weftsync/weft/internal/engine/clientview"
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/memory/pieces"
	"github.com/weftsync/weft/internal/wire"
)

// Diff is a message too large to build inline: missed changes, presence or a correction. The code
// that carries out effects builds it without blocking other sessions, and queues the same session's
// later messages behind it.
type Diff struct {
	kind DiffKind

	// These are for DiffDocument.
	snapshot *document.Snapshot
	catchUp  CatchUp
	whole    bool   // build the snapshot's JSON instead of a message
	part     Search // if set, [Narrow] applies it to the snapshot

	// These are for the other kinds.
	size, parts int
	frame       func() wire.Frame // builds the message once for all recipients
}

// Small is the largest size for which a diff is built inline. A larger diff would block the
// room's other sessions.
const Small = 256 << 10

// WholeDiff returns a Diff for a snapshot's JSON, so that it is built the same way as large diffs.
func WholeDiff(s *document.Snapshot) *Diff { return &Diff{snapshot: s, whole: true} }

// CatchUpDiff returns a Diff for the message that answers a reconnect.
func CatchUpDiff(s *document.Snapshot, c CatchUp) *Diff { return &Diff{snapshot: s, catchUp: c} }

// Context is the part of a context.Context that says whether it has ended. The engine knows no clock.
type Context = interface{ Err() error }

// Search returns the part of a snapshot that a request needs. It fails only if its context ends.
type Search func(Context, *document.Snapshot) (*document.Snapshot, error)

// PartDiff is a [WholeDiff] that [Narrow] reduces to a part of the snapshot.
func PartDiff(s *document.Snapshot, part Search) *Diff {
	return &Diff{snapshot: s, whole: true, part: part}
}

// IsSearch reports whether d is a [PartDiff].
func IsSearch(d *Diff) bool { return d.part != nil }

// Narrow runs the search of a [PartDiff], and returns any other diff as it is. It fails only if ctx ends.
func Narrow(ctx Context, d *Diff) (*Diff, error) {
	if d.part == nil {
		return d, nil
	}
	part, err := d.part(ctx, d.snapshot)
	if err != nil {
		return nil, err
	}
	return WholeDiff(part), nil
}

// DiffKind is the purpose of a [Diff]. A client that joins may need one of each kind.
type DiffKind uint8

// The kinds of diffs.
const (
	DiffDocument   DiffKind = iota // the changes that the client has missed, or the whole document
	DiffPresence                   // the other clients' presence
	DiffCorrection                 // the actual state of the components that the client was not allowed to change
)

// Kind returns the diff's purpose.
func (d *Diff) Kind() DiffKind { return d.kind }

// Frame builds the message. It returns the zero Frame if there is nothing to send.
func (d *Diff) Frame() wire.Frame { return FrameOf(d, false) }

// FrameOf is [Diff.Frame]. With mayDeflate, a long answer to a reconnect is compressed while it is built.
func FrameOf(d *Diff, mayDeflate bool) wire.Frame {
	switch s := d.snapshot; {
	case d.kind != DiffDocument:
		return d.frame()
	case d.whole:
		return wire.Seal(document.AppendJSON(wire.Begin(s.Size()+64), s))
	case mayDeflate:
		return d.catchUp.build(new(wire.Deflater), document.ComponentsOf(s), s.Timestamp(), document.DiffSize(s, d.catchUp.Since))
	default:
		return d.catchUp.Frame(document.ComponentsOf(s), s.Timestamp(), document.DiffSize(s, d.catchUp.Since))
	}
}

// Size estimates the message's size in bytes. It may overestimate.
func (d *Diff) Size() int {
	if d.kind != DiffDocument || d.whole {
		return d.Bound()
	}
	return max(1, document.DiffSize(d.snapshot, d.catchUp.Since)+len(d.catchUp.Presence))
}

// Bound is like Size, but takes no time and may overestimate by far.
func (d *Diff) Bound() int {
	if d.kind != DiffDocument {
		return d.size
	}
	return d.snapshot.Size() + len(d.catchUp.Presence)
}

// Same reports whether another diff of the same room yields the same message, so that it need only
// be built once.
func (d *Diff) Same(other *Diff) bool {
	switch a, b := &d.catchUp, &other.catchUp; {
	case d.kind != DiffDocument, other.kind != DiffDocument, d.whole != other.whole, a.AsUpdates != nil, b.AsUpdates != nil, d.part != nil, other.part != nil:
		return d == other
	case d.whole:
		return d.snapshot == other.snapshot
	default:
		return d.snapshot.Timestamp() == other.snapshot.Timestamp() && a.Since == b.Since && a.Expired == b.Expired && a.Links == b.Links && a.Whole == b.Whole &&
			bytes.Equal(a.Presence, b.Presence)
	}
}

// IsSmall reports whether a diff is built inline. Like the other functions on diffs, it is no method because those are public API.
func IsSmall(d *Diff) bool { return d.Size() <= Small }

// retained estimates the memory that the diff does not share with the room.
func (d *Diff) retained() int {
	const itself, pointer = 512, 8
	if d.kind != DiffDocument {
		return itself + pointer*d.parts
	}
	return itself + len(d.catchUp.Presence) + pointer*len(document.ComponentsOf(d.snapshot))
}

// CatchUp selects the content of the message that answers a reconnect.
type CatchUp struct {
	document.Missed
	Links     bool           // see [clientview.AppendLinks]
	NoParents document.Parts // see [clientview.View.MissingParents]; nil unless there are AsUpdates
	Presence  []byte         // an object, or nil
}

// Frame builds the message. size is the expected size of its document patch.
func (c *CatchUp) Frame(components document.Components, timestamp int64, size int) wire.Frame {
	return c.build(inOneBuffer{}, components, timestamp, size)
}

// framer turns text into a frame, like a [wire.Deflater].
type framer interface {
	Begin(size int) []byte
	Spill(b []byte) []byte
	Seal(b []byte) wire.Frame
}

type inOneBuffer struct{}

func (inOneBuffer) Begin(size int) []byte    { return wire.Begin(size) }
func (inOneBuffer) Spill(b []byte) []byte    { return b }
func (inOneBuffer) Seal(b []byte) wire.Frame { return seal(b) }

func (c *CatchUp) build(f framer, components document.Components, timestamp int64, size int) wire.Frame {
	b := wire.AppendPatchHead(f.Begin(size+size/16+len(c.Presence)+98), serverID) // headroom avoids a copy for the last few bytes
	empty := len(b)
	b = append(b, `,"documentPatches":[`...)
	b, some := components.StreamDiff(b, c.Missed, f.Spill)
	if some && c.Links {
		b = clientview.AppendLinks(b, components, c.Since)
	}
	if some && c.NoParents != nil {
		b = c.NoParents.AppendJSON(append(b, ','))
	}
	if some {
		b = append(b, ']')
		b = wire.AppendTimestamp(b, timestamp)
	} else {
		b = b[:empty]
		if c.Presence == nil {
			return wire.Frame{}
		}
	}
	if c.Presence != nil {
		b = append(b, `,"ephemeralPatches":[`...)
		b = append(pieces.Append(b, c.Presence), ']')
	}
	return f.Seal(append(b, '}'))
}

// Correction returns a message with the state of some components of the document.
func Correction(timestamp int64, patches ...document.Parts) *Diff {
	return newPartsDiff(DiffCorrection, `,"documentPatches":[`, timestamp, patches)
}

// Presence returns a message with the state of some components of presence.
func Presence(parts document.Parts) *Diff {
	return newPartsDiff(DiffPresence, `,"ephemeralPatches":[`, 0, []document.Parts{parts})
}

func newPartsDiff(kind DiffKind, member string, timestamp int64, patches []document.Parts) *Diff {
	d := &Diff{kind: kind, parts: len(patches) - 1}
	for _, parts := range patches {
		d.size, d.parts = d.size+parts.Size(), d.parts+len(parts)
	}
	d.frame = sync.OnceValue(func() wire.Frame {
		b := append(wire.BeginPatch(serverID, d.size), member...)
		for i, parts := range patches {
			b = parts.AppendJSON(patch.Comma(b, i == 0))
		}
		if b = append(b, ']'); kind == DiffCorrection {
			b = wire.AppendTimestamp(b, timestamp)
		}
		return seal(append(b, '}'))
	})
	return d
}

// PresenceObject returns the patch of a [DiffPresence] as a JSON object, or nil if d is nil.
func PresenceObject(d *Diff) []byte {
	if d == nil {
		return nil
	}
	text := d.Frame().Text()
	return text[bytes.IndexByte(text, '[')+1 : len(text)-len("]}")]
}

var serverID = []byte(`""`) // the clientId of the server's own messages

// seal turns b into a frame. It copies b if much of its capacity is unused, because the frame may
// be queued for a slow socket.
func seal(b []byte) wire.Frame {
	if cap(b) > 2*len(b)+4096 {
		b = slices.Clone(b)
	}
	return wire.Seal(b)
}
