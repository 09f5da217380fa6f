// Package format defines the keys and the bytes of an archive's objects, as docs/reference/archive-format.md specifies them. It
// does no I/O.
//
// Start with [Head], the only mutable object of a room. A head references immutable objects: a [Snapshot] holds a whole
// document, a [Segment] holds consecutive changes, and a [Volume] holds the older part of the head's index. The room's
// document is the latest snapshot plus the changes after it.
//
// Three kinds of numbers occur. A timestamp is the room's logical clock, and can go back after data loss. A sequence
// number (Seq) counts the room's archived changes from 1, and so always gives their order. A time is a wall-clock time
// in the unit of [meta.Clock].
package format

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/wire/varint"
	"github.com/weftsync/weft/room"
)

const (
	// Version is the format version that this build reads and writes.
	Version = 1
	// MaxHead bounds the bytes of a head, compressed or not. Only a room with a full record comes near the bound.
	MaxHead = 64 << 20
	// MaxObject bounds the bytes of a snapshot or a segment, compressed or not.
	MaxObject = 2<<30 - 1
)

// The reasons why an object cannot be used. The caller adds the object's key.
var (
	ErrTooLarge    = errors.New("the object is too large")
	ErrChecksum    = errors.New("it is cut short or its checksum is wrong")
	ErrChanges     = errors.New("it does not hold the changes that the head describes")
	ErrBrokenChain = errors.New("its changes do not lead from its snapshot to its timestamp")
	ErrLaterFormat = errors.New("use a later release of Weft")
)

// Tag identifies the stored content of an object for compare-and-swap, as an ETag does.
type Tag string

// Head describes a room's present state, indexes its history, and holds its newest changes inline.
type Head struct {
	Format   int    `json:"format"`
	Room     string `json:"room"`               // the encoded id
	Write    string `json:"write"`              // a random value, so that every write gets a new tag
	Saved    int64  `json:"saved"`              // the time of the room's last write
	Born     string `json:"born,omitempty"`     // the incarnation of the writer's log
	Position string `json:"position,omitempty"` // the state's position in that log

	Timestamp int64  `json:"timestamp"`
	Record    string `json:"record,omitempty"` // the [RecordSum] of the room
	Exists    bool   `json:"exists"`
	Keys      int    `json:"keys"`
	Bytes     int    `json:"bytes"`
	Changed   int64  `json:"changed,omitempty"` // the time of the last change

	Erased  int64 `json:"erased,omitempty"`  // the timestamp of the last erasure
	Erasing bool  `json:"erasing,omitempty"` // the erasure's second sweep is pending

	// Origin means that the room was empty before change 1, and that all changes are kept.
	Origin bool `json:"origin,omitempty"`

	Seq     int64    `json:"seq"`               // the sequence number of the last change
	Volumes []Volume `json:"volumes,omitempty"` // the index entries before Listing, oldest first
	Listing
	Inline  Span     `json:"inline,omitzero"` // the changes after the segments
	Pins    []Pin    `json:"pins,omitempty"`
	Thinned Thinning `json:"thinned,omitzero"`
	// Unpinned counts the deleted versions, so that a backup can distinguish them from lost versions.
	Unpinned int64 `json:"unpinned,omitempty"`
	// Weight is the size of the changes since the last snapshot.
	Weight int64 `json:"weight,omitempty"`

	Extras     []byte `json:"-"` // the state that a replay cannot restore, such as bans
	InlineData []byte `json:"-"` // the encoded changes that Inline describes
	Expanded   bool   `json:"-"` // Listing includes the volumes' entries, so the head must not be stored
	Tag        Tag    `json:"-"` // empty if the head is not stored
	Body       []byte `json:"-"` // the compressed bytes from which the head was read
}

// Thinning records how much of a room's history has been dropped because its retention ended.
type Thinning struct {
	Seq  int64 `json:"seq"` // the last change that was dropped
	Mark       // the timestamp and time of that change
	At   int64 `json:"at"` // the time of the last thinning
	// Daily is the time of the oldest state that is not the last of its month, or 0.
	Daily int64 `json:"daily,omitempty"`
}

// ParseHead decodes and validates the decompressed head of a room.
func ParseHead(id string, content []byte) (*Head, error) {
	line, rest, _ := bytes.Cut(content, []byte("\n"))
	h, r := new(Head), varint.NewReader(rest)
	h.Extras = r.SignedText()
	h.InlineData = r.Data
	switch err := json.Unmarshal(line, h); {
	case h.Format > Version:
		return nil, fmt.Errorf("it has format %d, and this build knows only format %d: %w", h.Format, Version, ErrLaterFormat)
	case err != nil || r.Err != nil || h.Format < 1 || !h.Consistent():
		return nil, errors.New("it is not a valid head")
	case h.Room != EncodeID(id):
		return nil, errors.New("it is the head of another room")
	}
	return h, nil
}

// Encode is the inverse of [ParseHead].
func (h *Head) Encode() []byte {
	line, _ := json.Marshal(h) // encoding strings and numbers cannot fail
	return slices.Concat(line, varint.AppendSignedText([]byte("\n"), h.Extras), h.InlineData)
}

// Consistent reports whether the index is valid and ordered, and has a snapshot with all the changes after it.
func (h *Head) Consistent() bool {
	if len(h.Snapshots) == 0 || h.Inline.Changes < 0 || h.Inline.Changes > min(h.Seq, int64(len(h.InlineData))) || slices.ContainsFunc(h.Objects(), func(o Object) bool {
		return !IsName(o.Name) || min(o.Stored, o.Size) <= 0 || max(o.Stored, o.Size) > MaxObject
	}) {
		return false
	}
	seq := h.Seq - h.Inline.Changes
	for _, s := range slices.Backward(h.Segments) {
		if s.Seq != seq || s.Changes <= 0 || s.Changes > seq {
			return false
		}
		seq -= s.Changes
	}
	if h.Latest().Seq < seq {
		return false
	}
	seq = 0
	for _, s := range h.Snapshots {
		if s.Seq < seq {
			return false
		}
		seq = s.Seq
	}
	return seq <= h.Seq
}

// Clone returns a copy whose snapshots, segments and pins may be edited, and to which changes may be appended.
func (h *Head) Clone() *Head {
	c := *h
	c.Snapshots, c.Segments, c.Pins, c.InlineData = slices.Clone(h.Snapshots), slices.Clone(h.Segments), slices.Clone(h.Pins), slices.Clip(h.InlineData)
	return &c
}

// Describe updates the fields that describe the room's present state to match s.
func (h *Head) Describe(s *room.Snapshot, born, position string) {
	info, exists := engine.StoredInfo(s, nil)
	h.Saved = max(meta.Clock(time.Now()), h.Saved+1) // rollback detection needs Saved to grow, whatever the clock does
	h.Born, h.Position = born, position
	h.Timestamp, h.Record, h.Extras = s.Timestamp(), RecordSum(s), s.Extras()
	h.Exists, h.Keys, h.Bytes, h.Changed = exists, info.Keys, info.Bytes, 0
	if info.LastChange != nil {
		h.Changed = meta.Clock(*info.LastChange)
	}
}

// Append adds changes inline. A change that carries its resulting document also gets a snapshot entry, so that later
// changes can be replayed from there. The caller must upload that document and set the entry's Object.
func (h *Head) Append(changes []room.Change) {
	// Growing step by step would allocate five times the size of the changes.
	const numbers = 32 // more than the numbers and lengths of a usual change take
	size := 0
	for _, c := range changes {
		size += numbers + len(c.Kind) + len(c.Client) + len(c.Subject) + len(c.User) + len(c.Flips) + len(c.Patches)
	}
	h.InlineData = slices.Grow(h.InlineData, size)
	for _, c := range changes {
		before := len(h.InlineData)
		h.InlineData = h.Inline.Add(h.InlineData, c)
		h.Seq, h.Weight = h.Seq+1, h.Weight+int64(len(h.InlineData)-before)
		if c.State != nil {
			h.Snapshots, h.Weight = append(h.Snapshots, Snapshot{Seq: h.Seq, Timestamp: c.Timestamp, Time: c.Time}), 0
		}
	}
}

// RecordSum returns a hash of a room's record, which holds its bans and its deletion, or "" for an empty record.
func RecordSum(s *room.Snapshot) string {
	text := s.WithoutNotices().Record()
	if len(text) <= len("{}") {
		return ""
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:16])
}

// ErasedRecord returns the record of a room that has just been erased at the given timestamp.
func ErasedRecord(at int64) []byte {
	return fmt.Appendf(nil, `{"deleted":1,"superseded":%d,"erased":%[1]d}`, at)
}

// SameDocument reports whether two snapshots have the same timestamps and values.
func SameDocument(a, b *room.Snapshot) bool {
	if a.Timestamp() != b.Timestamp() {
		return false
	}
	if a, err := a.WithExtras(b.Extras()); err == nil && bytes.Equal(TextSum(a), TextSum(b)) {
		return true
	}
	// The order of keys and fields means nothing, and an earlier release may have changed it.
	var docs [2]struct {
		State, Timestamps map[string]map[string]json.RawMessage
	}
	for i, s := range []*room.Snapshot{a, b} {
		if text, err := s.MarshalJSON(); err != nil || json.Unmarshal(text, &docs[i]) != nil {
			return false
		}
	}
	return reflect.DeepEqual(docs[0], docs[1])
}

// IsTextOf reports whether a stored text is that of a snapshot. The extras at its end need only be valid, since the head
// replaces them.
func IsTextOf(text []byte, s *room.Snapshot) bool {
	bare, _ := s.WithExtras([]byte("{}")) // these extras are valid
	want, got := sha256.New(), sha256.New()
	n, _ := bare.WriteTo(want) // writing to a hash never fails
	end := min(int(n)-1, len(text))
	got.Write(text[:end])
	got.Write([]byte("}"))
	if !bytes.Equal(got.Sum(nil), want.Sum(nil)) {
		return false
	}
	_, err := s.WithExtras(append([]byte(`{"":null`), text[end:]...)) // the rest begins with a comma, or closes the object
	return err == nil
}

// TextSum returns a hash of a snapshot's stored text.
func TextSum(s *room.Snapshot) []byte {
	h := sha256.New()
	_, _ = s.WriteTo(h) // writing to a hash never fails
	return h.Sum(nil)
}
