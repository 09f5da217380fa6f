// Package archive keeps rooms and their history in a bucket, a database or a folder.
//
// Each room has one small head, which is replaced only by compare-and-swap and never deleted. Its snapshots and
// segments are immutable, and count only if the head references them. One lease record, which messages call the marker,
// identifies the archive and names the node or cluster that writes it. docs/reference/archive-format.md describes the objects.
//
// This package decides what a write stores and how long history is kept. It builds on the internal packages format
// (keys and bytes), objects and rooms (reads and writes), lease, repair and backup.
package archive

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/internal/storage/filestore"
	"github.com/weftsync/weft/internal/storage/wal"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/archive/internal/objects"
	"github.com/weftsync/weft/store/archive/internal/rooms"
)

// Config configures an [Archive]. Only Backend is required.
type Config struct {
	Backend Backend
	// Location names the archive in errors. It must not contain a password.
	Location string
	Logger   *slog.Logger
	// Retention is how long every change is kept. Older history keeps one state a day, and after a year one a month.
	// Zero means [DefaultRetention]; see also [OnlyPresent] and [Forever]. Use one value on all servers.
	Retention time.Duration
}

// ErrUnfit is wrapped by errors that need an operator: the location has no lease record, belongs to another
// cluster, has a later format, or ignores conditional writes. The message says what to do.
var ErrUnfit = objects.ErrUnfit

// Archive holds rooms. It is safe for concurrent use.
type Archive struct {
	files   *filestore.Store
	opened  format.LeaseRecord // as Open has read it
	store   *rooms.Store
	checker *checker

	retention time.Duration
	now       func() time.Time
	thinning  chan struct{} // a semaphore of one, because thinning a room holds its document in memory
}

var _ interface {
	room.Storage
	room.Lister
} = (*Archive)(nil)

func newStore(c Config) (*rooms.Store, error) {
	if c.Backend == nil {
		return nil, errors.New("archive: Config.Backend is nil")
	}
	log := cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	return &rooms.Store{Store: &objects.Store{Backend: c.Backend, Location: cmp.Or(c.Location, "the archive"), Log: log}}, nil
}

// Init creates the lease record that makes a location an archive, and reports whether the record was missing. It
// refuses a backend that ignores conditional writes.
func Init(ctx context.Context, c Config) (created bool, err error) {
	st, err := newStore(c)
	if err != nil {
		return false, err
	}
	if err := st.CheckConditionalWrites(ctx); err != nil {
		return false, err
	}
	err = st.PutLeaseRecord(ctx, format.LeaseRecord{ID: format.RandomName(), Format: format.Version}, "")
	if errors.Is(err, ErrConflict) {
		_, _, err = st.ReadLeaseRecord(ctx)
		return false, err
	}
	return err == nil, err
}

// Open reads the lease record. It writes nothing, so commands may use the result beside running nodes.
func Open(ctx context.Context, c Config) (*Archive, error) {
	st, err := newStore(c)
	if err != nil {
		return nil, err
	}
	rec, _, err := st.ReadLeaseRecord(ctx)
	if err != nil {
		return nil, err
	}
	st.ID = rec.ID
	a := &Archive{store: st, checker: newChecker(), retention: cmp.Or(c.Retention, DefaultRetention), now: time.Now, thinning: make(chan struct{}, 1)}
	a.opened, a.files = rec, st.Files()
	a.files.Retention = a.retention
	return a, nil
}

// Traits describes the storage to Weft's own packages.
func (a *Archive) Traits() storage.Traits {
	log := func() wal.StorageInfo { return a.walInfo("", a.opened) }
	return storage.Traits{Self: a, Kind: storage.Shared, Loss: storage.Unnoticed, Files: a.files, Log: log} // only a [Single] marks rooms
}

// HasSpace reports whether there is space for more bytes. Only a folder knows its space.
func (a *Archive) HasSpace(bytes int64) bool {
	backend, knows := a.store.Backend.(interface{ HasSpace(bytes int64) bool })
	return !knows || backend.HasSpace(bytes)
}

// Faults tells a node's health checks what is wrong with the store; other programs have no use for it. It does no I/O.
func (a *Archive) Faults() driver.ArchiveFaults { return a.store.Faults() }

// ID returns the archive's random id. A copy has the id of its original.
func (a *Archive) ID() string { return a.store.ID }

// Memos returns the metadata entries: small named texts that belong to no room, such as revocations.
func (a *Archive) Memos(ctx context.Context) (map[string]string, error) { return a.store.Metadata(ctx) }

// UpdateMemos lets change edit the metadata entries, and stores them if they differ. It may call change again.
func (a *Archive) UpdateMemos(ctx context.Context, change func(memos map[string]string)) error {
	return a.store.UpdateMetadata(ctx, a.store.CheckPresent, objects.WithTombstones(a.now(), change))
}

// Backend stores named objects. The packages folder, s3 and postgres implement it, and archivetest tests any
// implementation. A key consists of lower-case letters, digits and "._-/". It has at most 900 bytes, at most
// 255 between slashes, and at most 220 after the last. No part is empty, "." or "..", and no key is a
// folder of another. The methods are safe for concurrent use, also by several processes.
//
// A backend whose reads are metered should also have the method Tag(ctx context.Context, key string) (Tag, error), which
// returns an object's tag without its body. After an error or an empty tag, the archive calls Get. A backend with a pool
// of connections may have the method FreeConnections(), which a [Single] calls as it closes, so that its successor can connect.
type Backend interface {
	// Get returns an object and its tag. The error wraps [ErrNotFound] only if the location exists and lacks the key,
	// and [ErrTooLarge] if the object has more than maxBytes bytes.
	Get(ctx context.Context, key string, maxBytes int64) (body []byte, tag Tag, err error)
	// Put stores an object durably if the key now has the tag was, or does not exist if was is empty.
	// Otherwise the error wraps [ErrConflict]. After any other error, the object may have been stored. If the store
	// lacks the space, the error should wrap [ErrFull].
	Put(ctx context.Context, key string, body []byte, was Tag) (Tag, error)
	// List returns the keys that start with prefix and sort after the key after, in bytewise order. It returns
	// fewer than limit only if there are no more.
	List(ctx context.Context, prefix, after string, limit int) ([]string, error)
	// Delete removes an object. A key that does not exist is no error.
	Delete(ctx context.Context, key string) error
}

// Tag is a string type that identifies an object's content. A tag is never empty, and differs when the content does.
type Tag = format.Tag

// Errors of a [Backend].
var (
	ErrNotFound = objects.ErrNotFound   // the object does not exist
	ErrConflict = objects.ErrConflict   // the object was changed by someone else
	ErrTooLarge = format.ErrTooLarge    // the object is too large
	ErrFull     = driver.ErrStorageFull // the store's disk or quota has no space for the object
)
