package checkpoint

import (
	"context"

	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/roomkey"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/memory/pieces"
	"github.com/weftsync/weft/room"
)

const (
	// maxInlineFields is the most slab fields that are read in the same call as the metadata.
	maxInlineFields = readBytes / partBytes
	// mediumRoomBytes is the most that is read in one further call. It covers an ordinary board: on a node that is short of
	// CPU, each reply is delayed for longer than the whole board takes to parse.
	mediumRoomBytes = 1 << 20
	// maxLoadAttempts limits how often a load restarts because the checkpoint was replaced.
	maxLoadAttempts = 10
	// maxTimestamp is JavaScript's largest safe integer.
	maxTimestamp = 1<<53 - 1
)

var errReplaced = errors.New("its checkpoint in Redis keeps changing while it is read")

// Load reads a room's checkpoint, and the state that Save needs to write only later changes. All
// three results are nil if there is no checkpoint. A checkpoint that cannot be decoded is left in
// place, and the error wraps [room.ErrBadSnapshot]; Redis failures do not wrap it.
//
// Any node may call Load, and it has no side effects. The result may be stale if another node owns
// the partition, so claim the partition first.
func (r *Store) Load(ctx context.Context, partition int, roomID string) (*Checkpoint, *Stored, error) {
	return r.LoadAfter(ctx, partition, roomID, nil)
}

// LoadAfter is like Load, but calls reserve with the document's stored size before each attempt to
// read many slabs. reserve may be nil. It may block without delaying other loads.
func (r *Store) LoadAfter(ctx context.Context, partition int, roomID string, reserve func(stored int) error) (*Checkpoint, *Stored, error) {
	err := errReplaced
	missing := ""
	for range maxLoadAttempts {
		var l *roomLoad
		l, err = r.read(ctx, partition, roomID)
		if errors.Is(err, errReplaced) {
			continue
		}
		if err != nil || l == nil {
			break
		}
		var c *Checkpoint
		var s *Stored
		l.reserve = reserve
		c, s, err = l.checkpoint(ctx)
		if err == nil {
			return c, s, nil
		}
		if !errors.Is(err, errReplaced) {
			break
		}
		// A checkpoint's slabs are removed when the next replaces it.
		id := l.meta["id"]
		if id == missing {
			err = corruptError("a slab of the document is missing")
			break
		}
		missing = id
	}
	switch {
	case err == nil:
		return nil, nil, nil
	case redis.HasErrorPrefix(err, "WRONGTYPE"):
		err = corruptError("a key has the wrong type")
	}
	return nil, nil, fmt.Errorf("room %q cannot be loaded: %w", roomID, err)
}

func corruptError(reason string) error { return fmt.Errorf("%w: %s", room.ErrBadSnapshot, reason) }

// roomLoad is a room's data in Redis at one moment.
type roomLoad struct {
	*Store
	room           string
	reserve        func(stored int) error
	key            string // of the slabs
	meta, sessions map[string]string
	inlineSlabs    map[string]string // all slabs, if there are few
}

// read returns nil if there is no such room.
func (r *Store) read(ctx context.Context, partition int, roomID string) (*roomLoad, error) {
	l := &roomLoad{Store: r, room: roomID, key: r.roomKey(partition, roomkey.Document, roomID)}
	keys := []string{r.roomKey(partition, roomkey.Checkpoint, roomID), l.key, r.roomKey(partition, roomkey.Sessions, roomID)}
	if err := r.loads.Acquire(ctx); err != nil {
		return nil, err
	}
	defer r.loads.Release()
	reply, err := schema.LoadScript.Run(ctx, r.client, keys, maxInlineFields).Slice()
	if redis.HasErrorPrefix(err, "TRYAGAIN") {
		return l.readKeyByKey(ctx, keys[0], keys[2])
	}
	if err != nil {
		return nil, err
	}
	if len(reply) != 4 {
		return nil, fmt.Errorf("the script replied with %d parts", len(reply))
	}
	for i, m := range []*map[string]string{&l.meta, &l.sessions, &l.inlineSlabs} {
		list, _ := reply[i].([]any)
		*m = make(map[string]string, len(list)/2)
		for pair := range slices.Chunk(list, 2) {
			name, ok1 := pair[0].(string)
			value, ok2 := pair[len(pair)-1].(string)
			if !ok1 || !ok2 {
				return nil, errors.New("the script replied with something other than strings")
			}
			(*m)[name] = value
		}
	}
	if len(l.meta) > 0 {
		return l, nil
	}
	if slabFields, _ := reply[3].(int64); slabFields == 0 || !r.isListed(ctx, partition, roomID) {
		return nil, nil
	}
	found, err := r.client.Exists(ctx, keys[0]).Result()
	if err != nil {
		return nil, err
	}
	if found > 0 { // the room's first save has finished since the script ran
		return nil, errReplaced
	}
	return nil, corruptError("it has slabs, but the key that describes them is missing")
}

// isListed reports whether a save has committed a checkpoint of the room that nothing has removed since. Without that,
// slabs are the leftovers of a first save that did not finish.
func (r *Store) isListed(ctx context.Context, partition int, roomID string) bool {
	for version := format.Oldest + 1; version <= format.Newest; version++ {
		if r.client.SIsMember(ctx, r.keys.Version(partition, version), roomID).Val() {
			return true
		}
	}
	return false
}

// readKeyByKey reads one key at a time. While a Redis Cluster slot is migrating, a script cannot run
// unless all its keys exist. A room without sessions has no sessions key, and a new room has no
// keys at all.
func (l *roomLoad) readKeyByKey(ctx context.Context, meta, sessions string) (*roomLoad, error) {
	var err error
	if l.meta, err = l.client.HGetAll(ctx, meta).Result(); err != nil || len(l.meta) == 0 {
		return nil, err
	}
	if l.sessions, err = l.client.HGetAll(ctx, sessions).Result(); err != nil {
		return nil, err
	}
	switch id, err := l.client.HGet(ctx, meta, "id").Result(); {
	case err != nil:
		return nil, err
	case id != l.meta["id"]:
		return nil, errReplaced
	}
	return l, nil
}

// checkpoint reads the remaining slabs. It returns errReplaced if one is missing.
func (l *roomLoad) checkpoint(ctx context.Context) (*Checkpoint, *Stored, error) {
	version, err := format.Parse(l.meta["format"])
	if err != nil {
		return nil, nil, fmt.Errorf("%w: %w", room.ErrBadSnapshot, err)
	}
	applied, ok := l.meta["applied"]
	c := &Checkpoint{Applied: applied, Sent: l.meta["sent"]}
	s := &Stored{id: l.meta["id"], format: version}
	if s.id == "" || !ok {
		return nil, nil, corruptError("its id or log position is missing")
	}
	if err := l.readSessions(c, s); err != nil {
		return nil, nil, err
	}
	if err := l.readSlabs(ctx, c, s); err != nil {
		return nil, nil, err
	}
	return c, s, nil
}

func (l *roomLoad) readSessions(c *Checkpoint, s *Stored) error {
	order := []byte(l.meta["order"])
	ids, ok := decodeOrder(order)
	if !ok || len(ids) != len(l.sessions) {
		return corruptError("the session order does not match the sessions")
	}
	s.order = hashOf(order)
	s.sessions = make(map[string]uint64, len(ids))
	c.EdgeOf = make(map[string]string, len(ids))
	c.Sessions = make([]engine.SessionState, 0, len(ids))
	for _, id := range ids {
		text := []byte(l.sessions[id])
		x, edge, ok := decodeSession(id, text)
		if !ok {
			return corruptError(fmt.Sprintf("session %q", id))
		}
		c.Sessions = append(c.Sessions, x)
		if edge != "" {
			c.EdgeOf[id] = edge
		}
		s.sessions[id] = hashOf(text)
	}
	return nil
}

func (l *roomLoad) readSlabs(ctx context.Context, c *Checkpoint, s *Stored) error {
	var err error
	s.timestamp, err = strconv.ParseInt(l.meta["timestamp"], 10, 64)
	if err != nil || s.timestamp < 0 || s.timestamp > maxTimestamp {
		return corruptError("its timestamp is not a whole number")
	}
	if s.slabs, err = slabsOf(l.meta); err != nil {
		return err
	}
	var fields []string
	for i, p := range s.slabs {
		fields = slices.AppendSeq(fields, partFields(i, p))
	}
	s.fields = len(fields)
	var parser slabParser
	parse := func(slab []byte) error { return parser.Parse(slab) }
	firstCall := maxInlineFields
	if len(fields) > maxInlineFields {
		slots := l.large
		if size := storedSize(l.meta["size"]); size > 0 && size <= mediumRoomBytes {
			slots, firstCall = l.medium, len(fields)
		}
		if err := l.acquireSlot(ctx, slots); err != nil {
			return err
		}
		defer slots.Release()
		parse = func(slab []byte) error {
			job := flow.Work(l.room, len(slab))
			if err := l.cpu.Acquire(ctx, job); err != nil {
				return err
			}
			defer l.cpu.Release(job)
			return parser.Parse(slab)
		}
	}
	parser = newSlabParser(len(s.slabs), s.format) // it takes memory, which has only now been granted
	var slab []byte
	at, parts, size, read := 0, 0, 0, 0
	for rest, n := fields, firstCall; len(rest) > 0; {
		n = min(n, len(rest))
		texts, err := l.texts(ctx, rest[:n])
		if err != nil {
			return err
		}
		for _, text := range texts {
			slab = pieces.Append(slab, text)
			size += len(text)
			if parts++; parts < s.slabs[at].parts {
				continue
			}
			if err := parse(slab); err != nil {
				return fmt.Errorf("slab %d: %w", at, err)
			}
			slab, at, parts = slab[:0], at+1, 0
		}
		rest = rest[n:]
		read += n
		n = max(maxInlineFields, min(2*n, readBytes/max(1, size/read))) // assumes the average size so far
	}
	forgotten, ok := decodeForgotten([]byte(l.meta["forgotten"]))
	if !ok {
		return corruptError("its forgotten timestamp ranges")
	}
	var sameSlabs bool
	c.Snapshot, sameSlabs = parser.Snapshot(s.timestamp, forgotten...)
	written, ok := decodeWritten([]byte(l.meta["written"]))
	if !ok {
		return corruptError("its write times")
	}
	c.Snapshot = c.Snapshot.WithWritten(written)
	if c.Snapshot, err = l.withRecord(c.Snapshot); err != nil {
		return err
	}
	if !sameSlabs {
		s.slabs = nil
	}
	return nil
}

// acquireSlot waits for memory and then for a slot to read a document with many parts.
func (l *roomLoad) acquireSlot(ctx context.Context, slots *flow.Semaphore) error {
	if l.reserve != nil {
		if err := l.reserve(storedSize(l.meta["size"])); err != nil {
			return err
		}
	}
	return slots.Acquire(ctx)
}

// withRecord adds the state that the room keeps besides its document.
func (l *roomLoad) withRecord(s *room.Snapshot) (*room.Snapshot, error) {
	if info, ok := decodeInfo(l.meta["info"]); ok && info.LastChange != nil {
		s = s.WithChanged(*info.LastChange)
	}
	record, ok := l.meta["record"]
	if !ok {
		return s, nil
	}
	return s.WithRecord(json.RawMessage(record))
}

// slabsOf reads which slabs a checkpoint has.
func slabsOf(meta map[string]string) ([]storedSlab, error) {
	n, err := strconv.Atoi(meta["pages"])
	if err != nil || n < 0 || n > len(meta)*directoryLen {
		return nil, corruptError("its slab count does not match its slab versions")
	}
	if directories := (n + directoryLen - 1) / directoryLen; meta["d"+strconv.Itoa(directories)] != "" {
		return nil, corruptError(fmt.Sprintf("its slab count is %d, but it has the versions of more slabs", n))
	}
	slabs := make([]storedSlab, 0, n)
	for i := 0; len(slabs) < n; i++ {
		some, ok := decodeDirectory(meta["d"+strconv.Itoa(i)], min(directoryLen, n-len(slabs)))
		if !ok {
			return nil, corruptError(fmt.Sprintf("the versions of the slabs from %d on", len(slabs)))
		}
		slabs = append(slabs, some...)
	}
	return slabs, nil
}

// texts returns the values of fields.
func (l *roomLoad) texts(ctx context.Context, fields []string) ([]string, error) {
	from := l.inlineSlabs
	if len(from) == 0 {
		values, err := l.client.HMGet(ctx, l.key, fields...).Result()
		if err != nil {
			return nil, err
		}
		from = make(map[string]string, len(fields))
		for i, v := range values {
			if text, ok := v.(string); ok {
				from[fields[i]] = text
			}
		}
	}
	texts := make([]string, len(fields))
	for i, field := range fields {
		text, ok := from[field]
		if !ok {
			return nil, errReplaced
		}
		texts[i] = text
	}
	return texts, nil
}
