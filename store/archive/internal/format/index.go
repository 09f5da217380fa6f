package format

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"slices"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/room/history"
)

// Object references an immutable object under the room's [DataPrefix].
type Object struct {
	Name   string `json:"name"`
	Stored int64  `json:"stored"` // the compressed size in bytes
	CRC    uint32 `json:"crc"`
	Size   int64  `json:"size"` // the decompressed size in bytes
}

// Snapshot is the index entry of a stored document.
type Snapshot struct {
	Object
	Seq       int64  `json:"seq"` // the last change that the document includes
	Timestamp int64  `json:"timestamp"`
	Time      int64  `json:"time"`
	Kind      string `json:"kind,omitempty"`
}

// The values of [Snapshot.Kind], which is empty for an ordinary snapshot.
const (
	KindSaved     = "saved"     // the document was saved without its changes, and the next such save replaces it
	KindRecovered = "recovered" // an automatic pin preserves changes that the live room had lost
)

// Point returns the snapshot's place in the room's history.
func (s Snapshot) Point() history.Point { return history.PointAt(s.Timestamp, s.Time) }

// Segment is the index entry of stored consecutive changes.
type Segment struct {
	Object
	Seq int64 `json:"seq"` // the segment's last change
	Span
}

// After returns the sequence number of the change after which the segment begins.
func (s Segment) After() int64 { return s.Seq - s.Changes }

// Mark is a timestamp with its time. The pair identifies a change even if timestamps have been reused.
type Mark struct {
	Timestamp int64 `json:"timestamp"`
	Time      int64 `json:"time"`
}

// Point returns the mark's place in the room's history.
func (m Mark) Point() history.Point { return history.PointAt(m.Timestamp, m.Time) }

// Volume references a stored [Listing]. A head spills its oldest index entries into volumes to stay small.
type Volume struct {
	Object
	// Seq is at least the sequence number of every entry in the volume, and at most that of every later entry.
	Seq    int64 `json:"seq"`
	Oldest Mark  `json:"oldest"`        // the volume's first snapshot
	Span   Span  `json:"span,omitzero"` // all the volume's segments together
}

// Listing is a part of the index of a room's history, oldest first.
type Listing struct {
	Snapshots []Snapshot `json:"snapshots"` // never empty
	Segments  []Segment  `json:"segments,omitempty"`
}

// ParseListing decodes the decompressed content of a volume.
func ParseListing(content []byte) (l Listing, err error) {
	if json.Unmarshal(content, &l) != nil || len(l.Snapshots) == 0 {
		return l, errors.New("it is not a volume")
	}
	return l, nil
}

// Objects returns the objects of the listing's snapshots and segments.
func (l Listing) Objects() (all []Object) {
	for _, s := range l.Snapshots {
		all = append(all, s.Object)
	}
	for _, s := range l.Segments {
		all = append(all, s.Object)
	}
	return all
}

// Split separates the snapshots before seq and the segments up to seq from the rest.
func (l Listing) Split(seq int64) (older, rest Listing) {
	var i, j int
	for i < len(l.Snapshots) && l.Snapshots[i].Seq < seq {
		i++
	}
	for j < len(l.Segments) && l.Segments[j].Seq <= seq {
		j++
	}
	return Listing{l.Snapshots[:i:i], l.Segments[:j:j]}, Listing{l.Snapshots[i:], l.Segments[j:]}
}

// AsVolume returns the listing's volume entry and content. The caller uploads the content and sets Object.
func (l Listing) AsVolume(seq int64) (Volume, io.WriterTo) {
	v := Volume{Seq: seq, Oldest: Mark{l.Snapshots[0].Timestamp, l.Snapshots[0].Time}}
	for i, s := range l.Segments {
		if i == 0 {
			v.Span.From, v.Span.Start = s.From, s.Start
		}
		v.Span.Changes, v.Span.To, v.Span.End = v.Span.Changes+s.Changes, s.To, s.End
	}
	content, _ := json.Marshal(l) // encoding strings and numbers cannot fail
	return v, bytes.NewReader(content)
}

// Partial reports whether some index entries are only in the head's volumes.
func (h *Head) Partial() bool { return len(h.Volumes) > 0 && !h.Expanded }

// Objects returns the objects that the head references. The entries in volumes count only if the head is expanded.
func (h *Head) Objects() []Object {
	all := h.Listing.Objects()
	for _, p := range h.Pins {
		all = append(all, p.Object)
	}
	for _, v := range h.Volumes {
		all = append(all, v.Object)
	}
	return all
}

// ObjectKeys returns the keys of [Head.Objects].
func (h *Head) ObjectKeys(id string) []string { return KeysOf(id, h.Objects()) }

// Latest returns the newest snapshot.
func (h *Head) Latest() Snapshot { return h.Snapshots[len(h.Snapshots)-1] }

// SnapshotsUpTo counts the snapshots that include no change after seq.
func (h *Head) SnapshotsUpTo(seq int64) int {
	n, _ := slices.BinarySearchFunc(h.Snapshots, seq+1, func(s Snapshot, seq int64) int { return cmp.Compare(s.Seq, seq) })
	return n
}

// SegmentsAfter returns the segments that have changes after seq.
func (h *Head) SegmentsAfter(seq int64) []Segment {
	at := slices.IndexFunc(h.Segments, func(s Segment) bool { return s.Seq > seq })
	if at < 0 {
		return nil
	}
	return h.Segments[at:]
}

// ListedAfter returns the sequence number after which the head lists every change.
func (h *Head) ListedAfter() int64 {
	if len(h.Segments) > 0 {
		return h.Segments[0].After()
	}
	return h.Seq - h.Inline.Changes
}

// Runs returns the runs of consecutive changes: the segments, then the inline changes as a segment without a name.
func (h *Head) Runs() []Segment {
	if h.Inline.Changes == 0 {
		return h.Segments
	}
	return append(slices.Clip(h.Segments), Segment{Object: Object{Size: int64(len(h.InlineData))}, Seq: h.Seq, Span: h.Inline})
}

// FirstRun returns a span that begins with the oldest retained change, or false if no change is retained.
func (h *Head) FirstRun() (Span, bool) {
	for _, v := range h.Volumes {
		if v.Span.Changes > 0 {
			return v.Span, true
		}
	}
	if len(h.Segments) > 0 {
		return h.Segments[0].Span, true
	}
	return h.Inline, h.Inline.Changes > 0
}

// Outline returns the extent of the room's history and its named versions.
func (h *Head) Outline() history.Outline {
	o := history.Outline{Oldest: h.Snapshots[0].Point(), Latest: h.Latest().Point(), Whole: h.Origin}
	for _, p := range h.Pins {
		o.Versions = append(o.Versions, p.Version())
	}
	if runs := h.Runs(); len(runs) > 0 {
		if last := runs[len(runs)-1]; last.Seq > h.Latest().Seq {
			o.Latest = last.Last()
		}
	}
	if first, has := h.FirstRun(); has && h.Origin {
		o.Oldest = first.First()
	} else if len(h.Volumes) > 0 {
		o.Oldest = h.Volumes[0].Oldest.Point()
	}
	return o
}

// MaxVersions bounds a room's named versions, and MaxRecovered bounds its pins of [KindRecovered].
const MaxVersions, MaxRecovered = 1000, 16

// Pin is a named version: a snapshot that is outside the sequence of the history, so thinning never drops it.
type Pin struct {
	Snapshot
	ID    string `json:"id"`
	Label string `json:"label"`
	Saved int64  `json:"saved,omitempty"` // the time at which a user has named the version
}

// NewVersionID returns an id for a pin. The id begins with a letter, so it cannot be mistaken for a timestamp.
func NewVersionID() string { return "v" + RandomName() }

// Version returns the pin as the history API shows it.
func (p Pin) Version() history.Version {
	at := p.Point()
	v := history.Version{ID: p.ID, Name: p.Label, Timestamp: at.Timestamp, Time: at.Time}
	if p.Saved != 0 {
		v.SavedAt = meta.FromClock(p.Saved)
	}
	return v
}

// PinIndex returns the index of the pin with an id, or -1.
func (h *Head) PinIndex(id string) int {
	return slices.IndexFunc(h.Pins, func(p Pin) bool { return p.ID == id })
}

// CountPins counts the pins of a kind.
func (h *Head) CountPins(kind string) (n int) {
	for _, p := range h.Pins {
		if p.Kind == kind {
			n++
		}
	}
	return n
}

// Pinned returns the snapshot of the version with the given id or name.
func (h *Head) Pinned(idOrName string) (Snapshot, error) {
	v, err := h.Outline().Find(idOrName)
	if err != nil {
		return Snapshot{}, err
	}
	return h.Pins[h.PinIndex(v.ID)].Snapshot, nil
}

// PinRecovered adds a pin of [KindRecovered] for the state that was describes, and drops the oldest such pin at the
// limit. The caller must upload the document and set the returned Object.
func (h *Head) PinRecovered(was *Head) *Object {
	if h.CountPins(KindRecovered) >= MaxRecovered {
		at := slices.IndexFunc(h.Pins, func(p Pin) bool { return p.Kind == KindRecovered })
		h.Pins = slices.Delete(h.Pins, at, at+1)
	}
	s := Snapshot{Seq: was.Seq, Timestamp: was.Timestamp, Time: cmp.Or(was.Changed, was.Saved), Kind: KindRecovered}
	h.Pins = append(h.Pins, Pin{Snapshot: s, ID: NewVersionID(), Label: "Before lost changes were recovered"})
	return &h.Pins[len(h.Pins)-1].Object
}
