package rooms

import (
	"cmp"
	"context"
	"errors"
	"hash/crc32"
	"io"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/internal/memory/cost"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/archive/internal/objects"
)

// MaxSegmentsBehind bounds the segments after a room's latest snapshot, so that a load can read them all at once.
const MaxSegmentsBehind = 64

// ErrMissing means that a referenced object is gone. That is damage unless the head has changed meanwhile.
var ErrMissing = errors.New("the room's head names it, but it does not exist")

// Upload compresses content and stores it under a new name. The object counts only once a head references it.
func (st *Store) Upload(ctx context.Context, id string, content io.WriterTo) (format.Object, error) {
	body, size, err := format.Compact.Compress(content)
	if err != nil {
		return format.Object{}, err
	}
	o := format.Object{Name: format.RandomName(), Stored: int64(len(body)), CRC: crc32.ChecksumIEEE(body), Size: size}
	if max(o.Stored, o.Size) > format.MaxObject {
		return format.Object{}, st.Failed("write", format.DataPrefix(id)+o.Name, format.ErrTooLarge)
	}
	_, err = st.Put(ctx, format.DataPrefix(id)+o.Name, body, "")
	return o, err
}

// Download returns an object's compressed bytes, after checking their size and checksum.
func (st *Store) Download(ctx context.Context, id string, o format.Object) ([]byte, error) {
	key := format.DataPrefix(id) + o.Name
	body, _, err := st.Get(ctx, key, o.Stored)
	switch {
	case errors.Is(err, objects.ErrNotFound):
		return nil, st.Damaged(key, ErrMissing)
	case err == nil && (int64(len(body)) != o.Stored || crc32.ChecksumIEEE(body) != o.CRC):
		return nil, st.Damaged(key, format.ErrChecksum)
	}
	return body, err
}

// readObject downloads, decompresses and parses an object. An error of parse counts as damage.
func readObject[T any](ctx context.Context, st *Store, id string, o format.Object, parse func([]byte) (T, error)) (v T, err error) {
	body, err := st.Download(ctx, id, o)
	if err != nil {
		return v, err
	}
	content, err := format.DecompressObject(body, o.Size)
	if err == nil {
		v, err = parse(content)
	}
	if err != nil {
		err = st.Damaged(format.DataPrefix(id)+o.Name, err)
	}
	return v, err
}

// ReadSnapshot returns the document of a snapshot.
func (st *Store) ReadSnapshot(ctx context.Context, id string, s format.Snapshot) (*room.Snapshot, error) {
	return st.readSnapshot(ctx, id, s, nil)
}

func (st *Store) readSnapshot(ctx context.Context, id string, s format.Snapshot, expected *room.Snapshot) (*room.Snapshot, error) {
	var refusal error
	doc, err := readObject(ctx, st, id, s.Object, func(text []byte) (*room.Snapshot, error) {
		if expected != nil && expected.Timestamp() == s.Timestamp && format.IsTextOf(text, expected) {
			return expected, nil
		}
		if refusal = cost.ReserveRead(ctx, len(text), func() int { return cost.OfDocument(text).Parse() }); refusal != nil {
			return nil, nil // an error would count as damage
		}
		doc, err := room.ParseSnapshot(text)
		if err != nil || doc.Timestamp() != s.Timestamp { // err is dropped because it may quote the document
			return nil, errors.New("it is not the snapshot that the head describes")
		}
		return doc, nil
	})
	return doc, cmp.Or(err, refusal)
}

// ReadSegment returns the changes of a segment.
func (st *Store) ReadSegment(ctx context.Context, id string, s format.Segment) ([]room.Change, error) {
	return readObject(ctx, st, id, s.Object, s.Parse)
}

// ReadVolume returns the index entries of a volume.
func (st *Store) ReadVolume(ctx context.Context, id string, v format.Volume) (format.Listing, error) {
	return readObject(ctx, st, id, v.Object, format.ParseListing)
}

// ReadRun returns the changes of an element of h.Runs(), which is a segment or the head's inline changes.
func (st *Store) ReadRun(ctx context.Context, id string, h *format.Head, s format.Segment) ([]room.Change, error) {
	if s.Name != "" {
		return st.ReadSegment(ctx, id, s)
	}
	changes, err := s.Parse(h.InlineData)
	if err != nil {
		return nil, st.Damaged(format.HeadKey(id), err)
	}
	return changes, nil
}

// ReadRuns reads runs in parallel.
func (st *Store) ReadRuns(ctx context.Context, id string, h *format.Head, runs []format.Segment) ([][]room.Change, error) {
	parts := make([][]room.Change, len(runs))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(MaxSegmentsBehind)
	for i, s := range runs {
		g.Go(func() (err error) { parts[i], err = st.ReadRun(ctx, id, h, s); return err })
	}
	return parts, g.Wait()
}

// ReadDocument returns a room's present document. It reads the latest snapshot and the later changes in parallel.
func (st *Store) ReadDocument(ctx context.Context, id string, h *format.Head) (*room.Snapshot, error) {
	return st.ReadBack(ctx, id, h, nil)
}

// ReadBack is [Store.ReadDocument] for a caller that expects a document, which may be nil. A snapshot that has the text of that
// document is not parsed, since a second copy of a large room may not fit beside the first.
func (st *Store) ReadBack(ctx context.Context, id string, h *format.Head, expected *room.Snapshot) (*room.Snapshot, error) {
	var doc *room.Snapshot
	var parts [][]room.Change
	latest := h.Latest()
	runs := append(slices.Clip(h.SegmentsAfter(latest.Seq)), format.Segment{Span: h.Inline})
	if err := reserveObjects(ctx, latest, runs); err != nil {
		return nil, err
	}
	g, reading := errgroup.WithContext(ctx)
	g.Go(func() (err error) { doc, err = st.readSnapshot(reading, id, latest, expected); return err })
	g.Go(func() (err error) { parts, err = st.ReadRuns(reading, id, h, runs); return err })
	err := g.Wait()
	if err != nil {
		return nil, err
	}
	changes := slices.Concat(parts...)
	if behind := int(h.Seq - latest.Seq); behind > 0 {
		if err := reserveReplay(ctx, doc, changes[len(changes)-behind:]); err != nil {
			return nil, err
		}
		base := doc
		doc = nil                                           // so that the pages which the replay replaces are freed
		doc, _ = base.Replay(changes[len(changes)-behind:]) // the error may quote the changes, and Complete reports another
	}
	return st.Complete(id, h, doc)
}

// Complete checks that a replay has reached the head's timestamp, and adds the head's extras to the resulting document.
// doc is nil if the replay failed.
func (st *Store) Complete(id string, h *format.Head, doc *room.Snapshot) (*room.Snapshot, error) {
	if doc == nil || doc.Timestamp() != h.Timestamp {
		return nil, st.Damaged(format.HeadKey(id), format.ErrBrokenChain)
	}
	doc, err := doc.WithExtras(h.Extras)
	if err != nil {
		return nil, st.Damaged(format.HeadKey(id), errors.New("its record is invalid"))
	}
	return doc, nil
}

// Replay applies the changes up to seq to base, and stops early at an unreplayable change. A base without a name is the
// empty room. Replay returns the document, and an entry without an Object that says how far it got. reserve, if not
// nil, is first called with the number of bytes to be read.
func (st *Store) Replay(ctx context.Context, id string, h *format.Head, base format.Snapshot, seq int64, reserve func(int) error) (_ *room.Snapshot, _ format.Snapshot, err error) {
	runs, size := h.Runs(), base.Size
	runs = slices.DeleteFunc(slices.Clone(runs), func(s format.Segment) bool { return seq == base.Seq || s.Seq <= base.Seq || s.After() >= seq })
	for _, s := range runs {
		size += s.Size
	}
	if reserve != nil {
		if err := reserve(int(min(size, format.MaxObject))); err != nil {
			return nil, base, err
		}
	}
	if err := reserveObjects(ctx, base, runs); err != nil {
		return nil, base, err
	}
	doc, parts := new(room.Snapshot), [][]room.Change(nil)
	g, reading := errgroup.WithContext(ctx)
	if base.Name != "" {
		g.Go(func() (err error) { doc, err = st.ReadSnapshot(reading, id, base); return err })
	}
	g.Go(func() (err error) { parts, err = st.ReadRuns(reading, id, h, runs); return err })
	if err := g.Wait(); err != nil || len(runs) == 0 {
		return doc, format.Snapshot{Seq: base.Seq, Timestamp: base.Timestamp, Time: base.Time}, err
	}
	changes := slices.Concat(parts...)[base.Seq-runs[0].After() : seq-runs[0].After()]
	if n := slices.IndexFunc(changes, format.Unreplayable); n >= 0 {
		changes = changes[:n]
	}
	reached := format.Snapshot{Seq: base.Seq + int64(len(changes)), Timestamp: base.Timestamp, Time: base.Time}
	for _, c := range changes {
		reached.Timestamp, reached.Time = c.Timestamp, c.Time
	}
	if err := reserveReplay(ctx, doc, changes); err != nil {
		return nil, base, err
	}
	if doc, err = doc.Replay(changes); err != nil { // err is dropped because it may quote the changes
		return nil, base, st.Damaged(format.HeadKey(id), errors.New("its changes do not follow from their snapshot"))
	}
	return doc, reached, nil
}
