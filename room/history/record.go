package history

import (
	"context"
	"iter"
	"slices"
)

// Record is where rooms' changes are kept. An archive.Archive is one. Its methods return room.ErrNoRoom
// for a room that it lacks. afford, if not nil, is called with a size before that much is read, and its
// error ends the call.
type Record interface {
	// Outline says what is kept of a room, without reading a document.
	Outline(ctx context.Context, room string) (Outline, error)
	// DocumentAt returns the document at a moment, or the nearest earlier one that is kept. It may return
	// a [GoneError] or [ErrNoVersion].
	DocumentAt(ctx context.Context, room string, at Moment, reserve func(bytes int) error) (*Snapshot, error)
	// Stretches yields the stretches that may have changes that s selects. An error ends the sequence.
	Stretches(ctx context.Context, room string, s Scan) iter.Seq2[Stretch, error]
	// Pin keeps the document at a moment until Unpin or an erasure. It may return the errors of
	// DocumentAt, and [ErrManyVersions].
	Pin(ctx context.Context, room, name string, at Moment, reserve func(bytes int) error) (Version, error)
	// Unpin removes the version with an id. It may return [ErrNoVersion].
	Unpin(ctx context.Context, room, id string) error
	// StoredBytes sums the compressed sizes of what is kept of the given rooms, without reading a document. An erased room
	// counts as nothing, and so does what is damaged.
	StoredBytes(ctx context.Context, rooms []string) (int64, error)
}

// Outline says what is kept of a room.
type Outline struct {
	Oldest, Latest Point // not counting versions
	// Whole means that nothing was dropped: before its first recorded change, the room was empty.
	Whole    bool
	Versions []Version // in the order in which they were saved

	unstored bool
}

// precedes reports whether a moment is from before the room had anything.
func (o Outline) precedes(m Moment) bool { return o.Whole && m.Before(o.Oldest) }

// Find returns the version that [Moment.Version] names.
func (o Outline) Find(idOrName string) (Version, error) {
	if at := slices.IndexFunc(o.Versions, func(v Version) bool { return v.ID == idOrName }); at >= 0 {
		return o.Versions[at], nil
	}
	for _, v := range slices.Backward(o.Versions) {
		if v.Name == idOrName {
			return v, nil
		}
	}
	return Version{}, ErrNoVersion
}

// resolve replaces a span's versions with their timestamps, and checks that the record reaches back to it.
func (o Outline) resolve(s Span) (Span, error) {
	for _, m := range []*Moment{&s.From, &s.To} {
		if m.Version != "" {
			v, err := o.Find(m.Version)
			if err != nil {
				return s, err
			}
			*m = Timestamp(v.Timestamp)
		}
		if !o.Whole && m.Before(o.Oldest) {
			return s, &GoneError{o.Oldest}
		}
	}
	if s.From.after(s.To) {
		return s, ErrBackwards
	}
	return s, nil
}

// Scan selects stretches.
type Scan struct {
	Span Span // it names no versions
	// Before leaves out the stretches whose changes all have this number or a higher one; 0 leaves out none.
	Before int64
	// Forward yields the oldest stretch first, instead of the newest.
	Forward bool
}

// Stretch is a run of changes that are stored together. A room's changes are numbered from 1, without holes.
type Stretch struct {
	First   int64    // the number of the first change
	Changes []Change // oldest first
	Bytes   int
}

// KindGap is the kind of a change that stands for changes that were not recorded.
const KindGap = "gap"
