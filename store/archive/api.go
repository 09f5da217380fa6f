// Package archive keeps rooms and their history in a bucket, a database or a folder.
package archive

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/weftsync/weft/room"
)

var errToDo = errors.New("not built yet")

// Config configures an [Archive]. Only Backend is required.
type Config struct {
	Backend Backend
	// Location names the archive in errors. It must not contain a password.
	Location string
	Logger   *slog.Logger
}

// ErrUnfit is wrapped by errors that need an operator: the location has no marker, belongs to another
// cluster, has a later format, or ignores conditional writes. The message says what to do.
var ErrUnfit = errors.New("the archive cannot be used")

// Init creates the marker that makes a location an archive, and reports whether it was missing.
func Init(ctx context.Context, c Config) (created bool, err error) { return false, errToDo }

// Archive holds rooms. It is safe for concurrent use.
type Archive struct{}

// Open reads the marker. It writes nothing, so commands may use the result beside running nodes.
func Open(ctx context.Context, c Config) (*Archive, error) { return nil, errToDo }

// ID is the random id in the marker. A copy has the id of its original.
func (a *Archive) ID() string { return "" }

// Load and Save implement [room.Storage]. Save records no changes and fences nobody; see [Archive.Writer].
func (a *Archive) Load(ctx context.Context, id string) (*room.Snapshot, error) { return nil, errToDo }

// Save is described at Load.
func (a *Archive) Save(ctx context.Context, id string, s *room.Snapshot) error { return errToDo }

// Attach checks that the backend honours conditional writes, and records in the marker that the
// cluster with the given id, which may be empty, uses the archive.
func (a *Archive) Attach(ctx context.Context, clusterID string) error { return errToDo }

// Place says which state of a room the archive has, in the terms of whoever wrote it.
type Place struct {
	Born     string // identifies a partition's log, or the time between two crashes of a single node
	Position string // in that log
}

// Room is a room as the archive has it.
type Room struct {
	Snapshot *room.Snapshot
	Place    Place
}

// Fetch reads a room, in at most three round trips in sequence. It returns nil only if the marker is
// readable and the room has no head. afford, if not nil, is called with the document's size before that
// is read, and its error ends the call.
func (a *Archive) Fetch(ctx context.Context, id string, afford func(bytes int) error) (*Room, error) {
	return nil, errToDo
}

// Summary is what a room's head says without the document.
type Summary struct {
	Info   room.Info // Timestamp is set even if the room is deleted
	Exists bool      // from a backend's point of view
}

// Summaries reads the heads of the given rooms in parallel. A room without a head is left out.
func (a *Archive) Summaries(ctx context.Context, ids []string) (map[string]Summary, error) {
	return nil, errToDo
}

// IDs lists the rooms that have a head, deleted ones too, in bytewise order. It returns fewer than
// o.Limit only if there are no more.
func (a *Archive) IDs(ctx context.Context, o room.ListOptions) ([]string, error) { return nil, errToDo }

// Update is a state of a room, on its way to the archive.
type Update struct {
	Snapshot *room.Snapshot
	Place    Place
	// Changes returns the changes that the caller still has after a timestamp. They may come in any
	// order, twice, or reach beyond Snapshot; of two with one timestamp the later counts. Where they do
	// not lead from the head to Snapshot, the history gets a gap.
	Changes func(ctx context.Context, after int64) ([]room.Change, error)
	// Confirm returns an error unless the caller still owns the room. It is called after the head's tag
	// was read, and before it is used.
	Confirm func(ctx context.Context) error
	// Final means that the archive is about to have the only copy. The head is read afresh, is left small
	// and with a snapshot, and the document is read back and compared.
	Final bool
	// Recovered is the timestamp of a head that was ahead, and whose changes Snapshot now includes.
	Recovered int64
}

// AheadError means that nothing was written, because the head has changes that the update lacks.
type AheadError struct{ Room *Room }

func (e *AheadError) Error() string { return "the archive has changes that the room has lost" }

// Writer writes one room. It remembers the head that it wrote last. It is not safe for concurrent use.
type Writer struct{}

// Writer returns a writer for a room. It does no I/O.
func (a *Archive) Writer(id string) *Writer { return &Writer{} }

// Write makes the archive hold u. It writes nothing if the head has the same timestamp and record, or
// if there is no head and the room has neither. It may be repeated after any error.
func (w *Writer) Write(ctx context.Context, u Update) error { return errToDo }

// Sweep deletes the objects of a room that its head does not name. Anyone may call it at any time.
func (a *Archive) Sweep(ctx context.Context, id string) error { return errToDo }

// Tend does the work that is due later, such as the second sweep of erased rooms. One node calls it
// every few minutes. It makes a constant number of requests if nothing is due.
func (a *Archive) Tend(ctx context.Context, now time.Time) error { return errToDo }

// Memos returns the small texts that belong to no room, such as revocations.
func (a *Archive) Memos(ctx context.Context) (map[string]string, error) { return nil, errToDo }

// UpdateMemos lets change edit the memos, and stores them if they differ. It may call change again.
func (a *Archive) UpdateMemos(ctx context.Context, change func(memos map[string]string)) error {
	return errToDo
}
