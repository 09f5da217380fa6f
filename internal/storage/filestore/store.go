// Package filestore is the stored form of rooms' files. It knows no engine, no token and no HTTP; package files adds those.
//
// An upload writes three kinds of immutable object, in this order: a reservation, which counts towards the room's total;
// the pieces, which hold the bytes; and a record under the file's id. The file exists once its record does, and a record
// is only ever created, so the first of two uploads wins without any lock.
//
// Pruning adds a fourth kind where no history tells when a file was last in the document: a mark with that time.
//
// Every key contains the timestamp of the room's latest erasure. An erasure therefore hides all earlier files at once,
// and anybody may delete them at any time, however late an upload arrives.
//
//	store.go    the Store
//	objects.go  what a Store needs of a backend, and a backend in memory
//	room.go     keys and records
//	upload.go   writing a file
//	totals.go   counting a room's files against its limits
//	cache.go    reading a file once for many readers
//	reader.go   reading, checking and copying a file
//	prune.go    removing the files that nothing names
//	usage.go    the space that rooms' files take
//	sniff.go    a file's type
package filestore

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Package files exports and documents these errors.
var (
	ErrBadID      = errors.New("a file's id must be 1 to 128 letters, digits, dots, hyphens and underscores, and not begin with a dot")
	ErrNoFile     = errors.New("the room has no such file")
	ErrDiffers    = errors.New("the room has a file with this id and other content")
	ErrTooLarge   = errors.New("the file is too large")
	ErrRoomFull   = errors.New("the room has no space for this file")
	ErrIncomplete = errors.New("the upload broke off")
	ErrReadOnly   = errors.New("only someone who may edit the room can upload a file")
	ErrLimited    = errors.New("too many uploads in the last minute")
	ErrDamaged    = errors.New("the file is damaged")
)

// Store has the files of all rooms in one storage. It is safe for concurrent use, also by several processes.
type Store struct {
	// History passes all the text of a room's kept history to see. It is nil if the storage keeps none.
	History func(ctx context.Context, room string, see func(text []byte)) error

	// Retention is how long History has every change. It is not positive if it has none.
	Retention time.Duration
	// Outline returns a stored room's timestamp and extras without reading its document. It may be nil.
	Outline func(ctx context.Context, room string) (timestamp int64, extras []byte, err error)

	// Local means that the files are in a data folder or in memory, and need no cache.
	Local bool

	objects, copies *limited
}

// New returns the store in a backend.
func New(o Objects) *Store {
	objects := limit(o)
	return &Store{objects: objects, copies: objects.forCopies()}
}

// NewLocal is [New] for a backend on this machine.
func NewLocal(o Objects) *Store {
	s := New(o)
	s.Local = true
	return s
}

// InArchive reports whether the files are in an archive, where they last as long as their room's history.
func (s *Store) InArchive() bool { return s.History != nil }

// Room returns the files that a room has got since its erasure with the given timestamp, which is 0 if there was none.
func (s *Store) Room(id string, erased int64) Room {
	return Room{ID: id, Erased: erased, objects: s.objects}
}

// ForCopies returns the store for work that no user waits for, whose requests have a separate concurrency limit.
func (s Store) ForCopies() *Store {
	s.objects = s.copies
	return &s
}

// Has reports whether anything is stored for a room, even the beginning of an upload.
func (s *Store) Has(ctx context.Context, room string) (bool, error) {
	keys, err := s.objects.List(ctx, roomPrefix(room), "", 1)
	return len(keys) > 0, err
}

// Erase deletes all that a room got before its erasure with the given timestamp.
func (s *Store) Erase(ctx context.Context, room string, erased int64) error {
	if erased == 0 {
		return nil
	}
	keys, err := s.objects.all(ctx, roomPrefix(room))
	if err != nil {
		return err
	}
	return s.objects.remove(ctx, slices.DeleteFunc(keys, func(key string) bool {
		_, since := splitKey(key)
		return since >= erased
	}))
}

// Rooms yields the rooms that have files or unfinished uploads, in the order of their [Room.Cursor], beginning after
// a cursor. It goes on after an error that wraps [ErrDamaged], and ends after any other.
func (s *Store) Rooms(ctx context.Context, cursor string) iter.Seq2[Room, error] {
	return func(yield func(Room, error) bool) {
		after := ""
		if cursor != "" {
			after = rootPrefix + cursor + "/" + afterAll
		}
		for {
			keys, err := s.objects.List(ctx, rootPrefix, after, 1)
			if err != nil {
				yield(Room{}, err)
			}
			if err != nil || len(keys) == 0 {
				return
			}
			prefix, erased := splitKey(keys[0])
			after = max(keys[0], prefix+afterAll)
			r, err := s.roomAt(ctx, prefix, erased)
			if errors.Is(err, ErrNoFile) {
				continue
			}
			if !yield(r, err) || err != nil && !errors.Is(err, ErrDamaged) {
				return
			}
		}
	}
}

// roomAt finds out whose keys have a prefix. Keys have only a hash of the room's id, but reservations and records have the id.
func (s *Store) roomAt(ctx context.Context, prefix string, erased int64) (Room, error) {
	const tries = 8
	failure := ErrNoFile
	for _, kind := range []string{reservations, records} {
		keys, err := s.objects.List(ctx, prefix+kind, "", tries)
		if err != nil {
			return Room{}, err
		}
		for _, key := range keys {
			body, err := s.objects.Get(ctx, key)
			if errors.Is(err, fs.ErrNotExist) {
				continue
			}
			if err != nil && !errors.Is(err, ErrDamaged) {
				return Room{}, err
			}
			var o owner
			_ = json.Unmarshal(body, &o) // a damaged object fails the comparison below
			if r := s.Room(string(o.Room), erased); r.prefix() == prefix {
				return r, nil
			}
			failure = damaged(key, "does not name its room")
		}
	}
	return Room{}, failure
}

// splitKey returns the [Room.prefix] in a key, and the erasure in that. A key that is too short is its own prefix.
func splitKey(key string) (prefix string, erased int64) {
	parts := strings.SplitN(key, "/", 4)
	if len(parts) < 4 {
		return key, 0
	}
	erased, _ = strconv.ParseInt(parts[2], 10, 64) // a stray key gives 0, and goes with any erasure
	return strings.TrimSuffix(key, parts[3]), erased
}
