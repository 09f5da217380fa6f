package checkpoint

import (
	"cmp"
	"context"

	"errors"
	"fmt"
	"hash/maphash"
	"iter"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/roomkey"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/room"
)

const (
	// readBytes is roughly how much of a large document one Redis call reads.
	readBytes = 256 << 10
	// writeBytes is the same for writes. Appends queue behind them: for 8 ms each at 8 MB/s.
	writeBytes = 64 << 10
	// partBytes limits how much of a slab one field holds.
	partBytes = 16 << 10
	// deleteBatchSize is how many fields one call removes.
	deleteBatchSize = 1000
	// maxSaveAttempts limits how often a save restarts because Redis has a different checkpoint than
	// expected. One retry is usually enough.
	maxSaveAttempts = 4
)

// conflictError means that Redis does not have the checkpoint that the save is based on.
type conflictError struct{ id string }

func (conflictError) Error() string {
	return "its checkpoint in Redis keeps changing; is the room saved twice at once?"
}

// Save replaces a room's checkpoint, writing only the changes since last. last is the result of the
// room's previous Save, or of the Load that restored the room, or nil if neither is known. If Redis
// turns out to have a different checkpoint, or to lack slabs, Save writes everything. Saves of one room must not run
// concurrently.
//
// The error is [ErrFenced] if the partition has another owner, and [ErrRolledBack] if Redis has lost
// the owner's earlier writes. After any other error, either the old or the new checkpoint is in
// place and intact. Save can be retried after any error, with the same last or with nil.
func (r *Store) Save(ctx context.Context, f Fence, roomID string, c *Checkpoint, last *Stored) (*Stored, error) {
	var err error
	for range maxSaveAttempts {
		var next *Stored
		next, err = r.save(ctx, f, roomID, c, last)
		if err == nil {
			return next, nil
		}
		other, isConflict := errors.AsType[conflictError](err)
		if !isConflict {
			break
		}
		last = &Stored{id: other.id}
	}
	return nil, fmt.Errorf("room %q is not saved: %w", roomID, err)
}

// save is one attempt.
func (r *Store) save(ctx context.Context, f Fence, roomID string, c *Checkpoint, last *Stored) (*Stored, error) {
	snapshot := c.Snapshot
	if snapshot == nil {
		snapshot = new(room.Snapshot)
	}
	if last == nil {
		last = &Stored{}
	}
	w := &saveAttempt{redis: r, fence: f, room: roomID, before: last.id, had: last.fields, acquireSlot: c.AcquireSlot}
	if c.isEmpty() && !c.EvenIfEmpty {
		return w.deleteCheckpoint(ctx)
	}
	next := &Stored{id: strconv.FormatUint(rand.Uint64(), 36), format: cmp.Or(c.Format, format.Newest), timestamp: snapshot.Timestamp()}
	w.id, w.format = next.id, next.format

	kind := "changes"
	changed := changedSlabs(snapshot, last)
	if changed == nil || last.format != next.format {
		kind = "whole"
		last = &Stored{}
	}
	meta := []any{
		"format", format.Text(next.format), "id", next.id, "timestamp", next.timestamp, "applied", c.Applied, "sent", c.Sent,
	}
	var gone []any // fields
	next.slabs = []storedSlab{}
	for i, p := range snapshot.Slabs(-1) {
		if i < len(last.slabs) && !changed[i] {
			next.slabs = append(next.slabs, last.slabs[i])
			next.fields += last.slabs[i].parts
			continue
		}
		if i < len(last.slabs) {
			for field := range partFields(i, last.slabs[i]) {
				gone = append(gone, field)
			}
		}
		parts, err := w.slab(ctx, i, p)
		if err != nil {
			return nil, err
		}
		next.slabs = append(next.slabs, storedSlab{next.id, parts})
		next.fields += parts
	}
	for i, slabs := range slices.Collect(slices.Chunk(next.slabs, directoryLen)) {
		from := min(i*directoryLen, len(last.slabs))
		had := last.slabs[from:min(from+directoryLen, len(last.slabs))]
		if !slices.Equal(slabs, had) {
			meta = append(meta, "d"+strconv.Itoa(i), encodeDirectory(slabs))
		}
	}
	meta = append(meta, "pages", len(next.slabs))
	if forgotten := snapshot.Forgotten(); len(forgotten) > 0 { // never becomes empty again
		meta = append(meta, "forgotten", encodeForgotten(forgotten))
	}
	if written := snapshot.Written(); len(written) > 0 {
		meta = append(meta, "written", encodeWritten(written))
	}

	if record := snapshot.Record(); record != nil { // never becomes nil again
		meta = append(meta, "record", []byte(record))
	}
	meta = append(meta, "info", encodeInfo(snapshot, c.Sessions), "size", snapshot.Size())

	sessions, err := next.encodeSessions(c, last)
	if err != nil {
		return nil, err
	}
	order := encodeOrder(c.Sessions)
	next.order = hashOf(order)
	if next.order != last.order {
		meta = append(meta, "order", order)
	}
	var goneSessions []any
	for id := range last.sessions {
		if _, ok := next.sessions[id]; !ok {
			goneSessions = append(goneSessions, id)
		}
	}
	live := len(c.Sessions)
	if snapshot.Unreported() { // the room must be loaded again
		live++
	}
	goneNow := gone[:min(deleteBatchSize, len(gone))]
	kept, err := w.call(ctx, kind, live, w.parts, meta, sessions, goneSessions, goneNow)
	if err != nil {
		return nil, err
	}
	if kept < next.fields { // Redis has evicted slabs that this save has not written
		return nil, conflictError{next.id}
	}
	// The save is complete. Fields that cannot be removed now are removed after the next save.
	w.written = next.fields
	w.remove(ctx, gone[len(goneNow):])
	if kept-len(gone)+len(goneNow) > next.fields {
		w.sweep(ctx)
	}
	return next, nil
}

// isEmpty reports whether the room has nothing to store, for example because it was only viewed.
func (c *Checkpoint) isEmpty() bool {
	s := c.Snapshot
	return len(c.Sessions) == 0 && (s == nil || s.Timestamp() == 0 && s.Len() == 0 && !s.Unreported() &&
		len(s.Record()) == 0 && len(s.Forgotten()) == 0)
}

// deleteCheckpoint removes the checkpoint that Redis has.
func (w *saveAttempt) deleteCheckpoint(ctx context.Context) (*Stored, error) {
	w.format = format.Oldest // the oldest version has no set
	left, err := w.call(ctx, "whole", 0, nil, nil, nil, nil, nil)
	if err != nil {
		return nil, err
	}
	if left > 0 {
		w.sweep(ctx)
	}
	return &Stored{}, nil
}

// changedSlabs returns the slabs of last that must be rewritten. It returns nil if last is unusable
// and all slabs must be written.
func changedSlabs(s *room.Snapshot, last *Stored) map[int]bool {
	if last.slabs == nil || s.Timestamp() < last.timestamp {
		return nil
	}
	slabs := 0
	for range s.Slabs(-1) {
		slabs++
	}
	if slabs < len(last.slabs) {
		return nil
	}
	changed := map[int]bool{}
	for i := range s.Slabs(last.timestamp) {
		changed[i] = true
	}
	return changed
}

// encodeSessions records the sessions in s and returns the ones that are new or changed since last,
// as fields and values.
func (s *Stored) encodeSessions(c *Checkpoint, last *Stored) ([]any, error) {
	var list []any
	s.sessions = make(map[string]uint64, len(c.Sessions))
	for i := range c.Sessions {
		x := &c.Sessions[i]
		if _, twice := s.sessions[x.ID]; twice {
			return nil, fmt.Errorf("the checkpoint has session %q twice", x.ID)
		}
		text := encodeSession(x, c.EdgeOf[x.ID])
		s.sessions[x.ID] = hashOf(text)
		if had, ok := last.sessions[x.ID]; !ok || had != s.sessions[x.ID] {
			list = append(list, x.ID, text)
		}
	}
	return list, nil
}

// saveAttempt is the state shared by the calls of one save attempt.
type saveAttempt struct {
	redis       *Store
	fence       Fence
	room        string
	before, id  string
	format      int
	acquireSlot func() (done func())

	had     int   // fields believed to be in Redis already
	written int   // fields
	parts   []any // fields and values queued for the next call
	size    int
	swept   bool
}

// slab queues a slab and returns its number of parts. It may write queued parts ahead.
func (w *saveAttempt) slab(ctx context.Context, slab int, p document.Slab) (parts int, err error) {
	for text := range slices.Chunk(document.EncodeSlab(p), partBytes) {
		if len(w.parts) > 0 && w.size+len(text) > writeBytes {
			if err := w.writeAhead(ctx); err != nil {
				return 0, err
			}
		}
		w.parts = append(w.parts, partField(slab, w.id, parts), text)
		w.size += len(text)
		parts++
	}
	return parts, nil
}

// writeAhead writes the queued parts. If Redis then has more fields than expected, earlier saves have
// failed. Their leftovers are removed first, or repeated failures would fill Redis.
func (w *saveAttempt) writeAhead(ctx context.Context) error {
	if w.acquireSlot != nil {
		defer w.acquireSlot()()
	}
	kept, err := w.call(ctx, "ahead", 0, w.parts)
	if err != nil {
		return err
	}
	w.written += len(w.parts) / 2
	w.parts, w.size = nil, 0
	if kept > w.had+w.written && !w.swept {
		w.sweep(ctx)
	}
	return nil
}

// call runs save.lua and returns the resulting number of slab fields.
func (w *saveAttempt) call(ctx context.Context, kind string, sessions int, lists ...[]any) (kept int, err error) {
	r, n := w.redis, w.fence.Partition
	keys := []string{
		r.roomKey(n, roomkey.Checkpoint, w.room), r.roomKey(n, roomkey.Document, w.room), r.roomKey(n, roomkey.Sessions, w.room), r.keys.Live(n), r.keys.Rooms(n),
	}
	for version := format.Oldest + 1; version <= format.Newest; version++ {
		keys = append(keys, r.keys.Version(n, version))
	}
	args := []any{w.before, w.id, w.room, kind, sessions, w.format - format.Oldest}
	for _, list := range lists {
		args = append(append(args, len(list)), list...)
	}
	reply, err := w.fence.Run(ctx, r.client, r.keys.Prefix, schema.SaveScript, keys, args...).Result()
	if IsFenced(err) {
		return 0, ErrFenced
	}
	if IsRolledBack(err) {
		return 0, ErrRolledBack
	}
	if err != nil {
		return 0, err
	}
	switch reply := reply.(type) {
	case string:
		return 0, conflictError{reply}
	case int64:
		return int(reply), nil
	}
	return 0, errors.New("the script returned an unexpected reply")
}

// remove deletes slab fields, best effort.
func (w *saveAttempt) remove(ctx context.Context, fields []any) {
	for some := range slices.Chunk(fields, deleteBatchSize) {
		if _, err := w.call(ctx, "remove", 0, some); err != nil {
			return
		}
	}
}

// sweep deletes, best effort, the slab fields that belong neither to the checkpoint in Redis nor to
// this save.
func (w *saveAttempt) sweep(ctx context.Context) {
	w.swept = true
	r, n := w.redis, w.fence.Partition
	meta, err := r.client.HGetAll(ctx, r.roomKey(n, roomkey.Checkpoint, w.room)).Result()
	if err != nil || meta["id"] != w.before && meta["id"] != w.id {
		return
	}
	live := map[string]bool{}
	if len(meta) > 0 {
		slabs, err := slabsOf(meta)
		if err != nil {
			return
		}
		for i, p := range slabs {
			for field := range partFields(i, p) {
				live[field] = true
			}
		}
	}
	for cursor := "0"; ; {
		reply, err := schema.FieldsScript.Run(ctx, r.client, []string{r.roomKey(n, roomkey.Document, w.room)}, cursor).StringSlice()
		if err != nil || len(reply) == 0 {
			return
		}
		var dead []any
		for _, field := range reply[1:] {
			if !live[field] && !strings.Contains(field+".", "@"+w.id+".") {
				dead = append(dead, field)
			}
		}
		w.remove(ctx, dead)
		if cursor = reply[0]; cursor == "0" {
			return
		}
	}
}

// partField names a part of a slab.
func partField(slab int, version string, part int) string {
	field := strconv.Itoa(slab) + "@" + version
	if part > 0 {
		field += "." + strconv.Itoa(part)
	}
	return field
}

// partFields yields the field names of a slab's parts.
func partFields(slab int, p storedSlab) iter.Seq[string] {
	return func(yield func(string) bool) {
		for part := range p.parts {
			if !yield(partField(slab, p.version, part)) {
				return
			}
		}
	}
}

var hashSeed = maphash.MakeSeed()

func hashOf(text []byte) uint64 { return maphash.Bytes(hashSeed, text) }
