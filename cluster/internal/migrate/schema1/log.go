package schema1

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/room"
)

// ErrBadLog is wrapped by the errors about a log that cannot be decoded. They name the key and the
// entry.
var ErrBadLog = errors.New("unreadable log")

// Log is the items of a partition's log, by room. Repeated batches, and those that came out of order, are left out:
// nobody applied them. It is immutable.
type Log struct {
	items  map[string][]item // by room
	deaths []item            // of nodes, which concern every room
	count  int               // items so far
}

// item is one event that a node sent to a room.
type item struct {
	kind       uint64
	at         logID
	order      int    // within the log
	node       string // that appended it
	broke      bool   // it crashed the engine until it was skipped
	room       string
	session    string
	client     string
	permission room.Permission
	message    string
}

// The kinds of items. Each is encoded as its kind, room and session, followed by what is listed.
const (
	joins        = iota + 1 // client, grant
	leaves                  // nothing
	sends                   // message
	regrants                // grant, question number
	nodeDied                // nothing; the session is the node, and there is no room
	listSessions            // question number
	disconnects             // close code, reason, question number
)

// logID is the id of a stream entry: milliseconds and a sequence number.
type logID [2]uint64

// parseID reads an id. The empty text comes before all entries.
func parseID(text string) (id logID, ok bool) {
	ms, seq, _ := strings.Cut(text, "-")
	var errMS, errSeq error
	id[0], errMS = strconv.ParseUint(ms, 10, 64)
	id[1], errSeq = strconv.ParseUint(seq, 10, 64)
	return id, text == "" || errMS == nil && errSeq == nil
}

func (a logID) after(b logID) bool { return slices.Compare(a[:], b[:]) > 0 }
func (a logID) String() string     { return fmt.Sprintf("%d-%d", a[0], a[1]) }

// sender is what an owner remembered of a node that appends to the log.
type sender struct {
	last uint64 // number of its last batch
	died uint64 // in log milliseconds; 0 if it has not
	// missing is how many of its batches may be missing because entries were deleted by hand.
	missing uint64
}

const (
	// entriesPerRead is how many entries one call reads. An entry has up to 1 MiB, or one message.
	entriesPerRead = 32
	// deadNodeRetention is how long a dead node was remembered, in log milliseconds.
	deadNodeRetention = 3600_000
	// maxAttempts is how often an item could crash the engine before it was skipped.
	maxAttempts = 2
)

// Log reads a partition's whole log, which the nodes kept under --max-log-bytes. If the keys log, base and tries were
// renamed, keyPrefix is the text that now precedes those names.
//
// An entry is a batch: 1, the node, the batch's number, the number of items, and the items. The
// error is a failure of Redis or wraps [ErrBadLog].
func (r Reader) Log(ctx context.Context, partition int, keyPrefix string) (*Log, error) {
	l, err := r.readLog(ctx, r.Key(partition, keyPrefix))
	if redis.HasErrorPrefix(err, "WRONGTYPE") {
		err = fmt.Errorf("%w: one of the keys %[2]slog, %[2]sbase and %[2]stries has the wrong type: restore it from a backup", ErrBadLog, r.Key(partition, keyPrefix))
	}
	return l, err
}

func (r Reader) readLog(ctx context.Context, stem string) (*Log, error) {
	pipe := r.Client.Pipeline()
	base, tries := pipe.HGetAll(ctx, stem+"base"), pipe.HGetAll(ctx, stem+"tries")
	if _, err := pipe.Exec(ctx); err != nil {
		return nil, err
	}
	position, okPosition := parseID(base.Val()["position"])
	senders, okSenders := decodeSenders(base.Val()["edges"])
	if !okPosition || !okSenders {
		return nil, fmt.Errorf("%w: the hash %sbase is malformed: restore it from a backup", ErrBadLog, stem)
	}
	l := &Log{items: map[string][]item{}}
	for {
		entries, err := r.Client.XRangeN(ctx, stem+"log", "("+position.String(), "+", entriesPerRead).Result()
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			previous, _ := e.Values["p"].(string)
			if id, _ := parseID(previous); id.after(position) {
				for _, s := range senders {
					s.missing++
				}
			}
			position, _ = parseID(e.ID)
			if batch, _ := e.Values["b"].(string); !l.add(position, batch, senders, tries.Val()) {
				return nil, fmt.Errorf("%w: entry %s of the stream %slog is malformed: restore it from a backup, or discard its edits with XDEL %[3]slog %[2]s", ErrBadLog, e.ID, stem)
			}
		}
		if len(entries) < entriesPerRead {
			return l, nil
		}
	}
}

// decodeSenders reads the edges of a log's base. The sender with no name stands for unknown ones.
func decodeSenders(text string) (senders map[string]*sender, ok bool) {
	senders = map[string]*sender{"": {}}
	d := newDecoder(text)
	if text != "" {
		for n := d.Uint(); n > 0 && d.Err == nil; n-- {
			node := d.text()
			senders[node] = &sender{last: d.Uint(), died: d.Uint()}
		}
	}
	return senders, d.done()
}

// add adds a batch's items if it is its sender's next one. It returns false if it is malformed.
func (l *Log) add(at logID, batch string, senders map[string]*sender, tries map[string]string) bool {
	d := newDecoder(batch)
	version, node, number := d.Uint(), d.text(), d.Uint()
	var items []item
	for n := d.Uint(); n > 0 && d.Err == nil; n-- {
		items = append(items, d.item())
	}
	if version != 1 || !d.done() {
		return false
	}
	s := senders[node]
	if s == nil {
		s = senders[""]
	}
	if number <= s.last || number-s.last > 1+s.missing {
		return true
	}
	senders[node] = &sender{last: number}
	for index, it := range items {
		it.at, it.order, it.node = at, l.count, node
		l.count++
		if len(tries) > 0 {
			n, _ := strconv.Atoi(tries[at.String()+"/"+strconv.Itoa(index)])
			it.broke = n >= maxAttempts
		}
		if it.kind != nodeDied {
			l.items[it.room] = append(l.items[it.room], it)
			continue
		}
		l.deaths = append(l.deaths, it)
		senders[it.session] = &sender{last: math.MaxUint64, died: max(1, at[0])}
		maps.DeleteFunc(senders, func(_ string, s *sender) bool { return s.died != 0 && s.died+deadNodeRetention < at[0] })
	}
	return true
}

func (d *decoder) item() item {
	it := item{kind: d.Uint(), room: d.text(), session: d.text()}
	switch it.kind {
	case joins:
		it.client, it.permission = d.text(), d.grant().Permission
	case sends:
		it.message = d.text()
	case regrants:
		it.permission, _ = d.grant().Permission, d.Uint()
	case listSessions:
		d.Uint()
	case disconnects:
		_, _, _ = d.Uint(), d.text(), d.Uint()
	case leaves, nodeDied:
	default:
		d.Fail("the kind of a value is unknown")
	}
	return it
}

// Rooms returns the ids of the rooms that the log mentions. Some may have no checkpoint yet.
func (l *Log) Rooms() []string { return slices.Sorted(maps.Keys(l.items)) }
