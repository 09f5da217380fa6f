package transfer

import (
	"context"
	"errors"
	"iter"
	"slices"
	"strings"

	"github.com/weftsync/weft/internal/assembly/revoke"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store"
)

// Exporter lists and reads all that a place stores, as a [room.Host] does.
type Exporter interface {
	ExportIDs(ctx context.Context, o room.ListOptions) (ids []string, more bool, err error)
	Export(ctx context.Context, room string) (*room.Snapshot, error)
}

// Source is where rooms come from.
type Source struct {
	// Exporter may also be a [driver.Unlister]. Its Export returns both a snapshot and an error if it
	// can read only part of a room.
	Exporter
	Revocations Revocations
	Files       *Files // nil if the source keeps none
}

// FromPlace returns a source of all that a destination holds.
func FromPlace(at Destination) Source { return Source{at.Rooms, at.Revocations, FilesAt(at.Rooms)} }

// listLimit is how many rooms are listed at a time.
const listLimit = 1000

// allIDs yields the ids of a source's rooms that begin with prefix. It stops after an error.
func allIDs(ctx context.Context, from Source, prefix string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		o := room.ListOptions{Prefix: prefix, Limit: listLimit}
		for {
			ids, more, err := from.ExportIDs(ctx, o)
			if err != nil {
				yield("", err)
				return
			}
			for _, o.After = range ids {
				if !yield(o.After, nil) {
					return
				}
			}
			if !more {
				return
			}
		}
	}
}

// yieldIDs yields the given ids.
func yieldIDs(ids []string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for _, id := range ids {
			if !yield(id, nil) {
				return
			}
		}
	}
}

// FromFolder returns a source of all that a folder holds.
func FromFolder(f *store.Folder) Source {
	all := folder{f, f.Rooms()}
	return Source{all, revoke.New(all), storedFiles(f.Traits().Files, erasureIn(f.LoadStored))}
}

// FromFile returns a source of the room in a view from [store.OpenRoomFile], and of nothing else in
// the folder around it.
func FromFile(f *store.Folder) Source {
	return Source{struct{ Exporter }{folder{f, f.Rooms()}}, revoke.New(nil), FromFolder(f).Files.only(f.Rooms())}
}

// folder adapts a folder to [Exporter] and [storage.Memos].
type folder struct {
	*store.Folder
	ids []string
}

func (f folder) ExportIDs(_ context.Context, o room.ListOptions) (ids []string, more bool, err error) {
	from, found := slices.BinarySearch(f.ids, o.After)
	if found && o.After != "" {
		from++
	}
	return slices.DeleteFunc(slices.Clone(f.ids[from:]), func(id string) bool { return !strings.HasPrefix(id, o.Prefix) }), false, nil
}

func (f folder) Export(ctx context.Context, id string) (*room.Snapshot, error) {
	s, err := f.LoadStored(ctx, id)
	if s == nil && err == nil {
		err = room.ErrNoRoom
	}
	return s, err
}

func (folder) SetMemo(context.Context, string, string) error { return errors.ErrUnsupported }
