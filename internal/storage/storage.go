// Package storage says what a storage of rooms is, and what it can do. [Describe] is the only code that asks a storage
// for its type.
package storage

import (
	"context"
	"errors"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/storage/filestore"
	"github.com/weftsync/weft/internal/storage/wal"
	"github.com/weftsync/weft/internal/storage/writebehind"
	"github.com/weftsync/weft/room/history"
)

// Storage is room.Storage.
type Storage interface {
	Load(ctx context.Context, room string) (*document.Snapshot, error)
	Save(ctx context.Context, room string, s *document.Snapshot) error
}

// Kind says whose a storage is.
type Kind int

// The kinds of storage.
const (
	App        Kind = iota // an application's own, even if it wraps one of Weft's
	None                   // there is no storage
	Memory                 // store.Memory
	Folder                 // store.File
	Shared                 // archive.Archive, which a node must take before it writes
	Held                   // archive.Single
	Unreadable             // [driver.UnreadableArchive]
)

// Loss says what a storage knows of the changes that a crash has taken. Their timestamps must not be issued again.
type Loss int

// What a storage can know.
const (
	// Unnoticed means that it returns what was last saved, and nothing tells a crash from a clean stop.
	Unnoticed Loss = iota
	// Marked means that it marks the stored rooms that may be outdated. But a room that it lacks may have been lost with its
	// disk, or be younger than a backup.
	Marked
	// Total means that its rooms end with the process.
	Total
)

// Traits is what one of Weft's storages says of itself, in a method of that name.
type Traits struct {
	Self  Storage // differs from the described storage if an application has embedded this one
	Kind  Kind
	Loss  Loss
	Files *filestore.Store // nil if it cannot keep files
	// Log says where its write-ahead log is, or may be.
	Log func() wal.StorageInfo
}

// Description is a storage with its abilities. One that it lacks has a default, unless the field says that it may be nil.
type Description struct {
	Storage // nil if there is none
	Traits

	Archive Archive        // nil unless it takes a single node's changes
	History history.Record // may be nil
	Memos   Memos          // may be nil
	// StoredSize estimates the bytes that Load reads. It may be nil.
	StoredSize func(room string) int64
	// Salvage makes a damaged room fit to be opened. It may be nil.
	Salvage func(ctx context.Context, room string) error

	ListRooms func(ctx context.Context, prefix, after string, limit int) ([]Stored, error)
	// Unlisted names stored data that looks like a room but is not listed, such as a link.
	Unlisted func(ctx context.Context) ([]string, error)
	// HasSpace reports whether there is space for some bytes beyond what clients may still need.
	HasSpace func(bytes int64) bool
	// Purge removes the earlier copies of a room. It is called once an erased room has been saved.
	Purge func(ctx context.Context, room string) error
	// Rollbacks says how often the storage has gone back in time, and sets whom it tells.
	Rollbacks func(writebehind.Notify) writebehind.Rollbacks
	// NotAllSaved records that the node ends with unsaved rooms.
	NotAllSaved func()
}

// ErrNotListed is room.ErrNotListed.
var ErrNotListed = errors.New("the storage cannot list its rooms")

// Describe describes a storage, which may be nil.
func Describe(s Storage) *Description {
	d := &Description{Storage: s}
	switch own := s.(type) {
	case nil:
		d.Kind, d.Loss = None, Total
	case driver.UnreadableArchive:
		d.Kind = Unreadable
	case interface{ Traits() Traits }:
		if d.Traits = own.Traits(); d.Self != s {
			d.Kind = App
		}
	}
	if d.Log == nil {
		d.Log = func() (none wal.StorageInfo) { return none }
	}
	d.Memos, _ = s.(Memos)
	d.History, _ = s.(history.Record)
	if d.Archive, _ = s.(Archive); d.Archive != nil {
		d.History, d.Loss = d.Archive.Record(), Marked
	}
	if sizer, ok := s.(interface{ StoredSize(string) int64 }); ok {
		d.StoredSize = sizer.StoredSize
	}
	if salvager, ok := s.(salvager); ok {
		d.Salvage = salvager.Salvage
	}
	d.ListRooms, d.Unlisted, d.Purge = orDefault[lister](s).ListRooms, orDefault[driver.Unlister](s).Unlisted, orDefault[purger](s).Purge
	d.HasSpace, d.NotAllSaved, d.Rollbacks = orDefault[spacious](s).HasSpace, orDefault[ender](s).NotAllSaved, orDefault[rollbacks](s).Rollbacks
	return d
}

// defaults has the abilities of a storage that has only its two methods.
type defaults struct{}

func (defaults) ListRooms(context.Context, string, string, int) ([]Stored, error) {
	return nil, ErrNotListed
}
func (defaults) Unlisted(context.Context) ([]string, error)                { return nil, nil }
func (defaults) Purge(context.Context, string) error                       { return nil }
func (defaults) HasSpace(int64) bool                                       { return true }
func (defaults) NotAllSaved()                                              {}
func (defaults) Rollbacks(writebehind.Notify) (none writebehind.Rollbacks) { return none }

func orDefault[T any](s Storage) T {
	if able, ok := s.(T); ok {
		return able
	}
	return any(defaults{}).(T)
}

// As returns the storage itself, whose kind says that it has the type T.
func As[T Storage](d *Description) T { return d.Storage.(T) }

type (
	spacious interface{ HasSpace(bytes int64) bool }
	ender    interface{ NotAllSaved() }
	salvager interface {
		Salvage(ctx context.Context, room string) error
	}
	purger interface {
		Purge(ctx context.Context, room string) error
	}
	lister interface {
		ListRooms(ctx context.Context, prefix, after string, limit int) ([]Stored, error)
	}
	rollbacks interface {
		Rollbacks(writebehind.Notify) writebehind.Rollbacks
	}
)

// Stored is room.Stored.
type Stored struct {
	ID      string
	Changed time.Time
}

// Memos stores small strings by name. They are shared by all nodes and outlive any one node.
type Memos interface {
	// Memos returns all memos and their version. The map is nil if the version equals known.
	Memos(ctx context.Context, known string) (memos map[string]string, version string, err error)
	// SetMemo stores a memo; an empty text removes it.
	SetMemo(ctx context.Context, name, text string) error
}
