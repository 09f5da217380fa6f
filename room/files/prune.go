package files

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/storage/filestore"
	"github.com/weftsync/weft/room"
)

// DefaultOlderThan gives a page that went offline after an upload a week to send the edit that names the file,
// and a user as long to undo a deletion.
const DefaultOlderThan = 7 * 24 * time.Hour

// PruneOptions are the options of [Service.Prune].
type PruneOptions struct {
	// OlderThan spares the files that were uploaded, or were in the document, less than this long ago.
	// Zero means [DefaultOlderThan]. A negative value spares none, not even in a room in use.
	OlderThan time.Duration
	// DryRun reports the outcome without changing anything.
	DryRun bool
}

// Pruned is the outcome of [Service.Prune].
type Pruned struct {
	Removed []Info
	Kept    int
	// InUse means that all files were kept because the room has sessions, but no history of that time. Only their pages know what an
	// undo would bring back.
	InUse bool
}

// Prune removes the files whose ids occur neither in a room's document nor in its kept history and named versions. It
// removes none if a part of those cannot be read. It also removes what uploads left that broke off over a day ago.
//
// Without a history as long as OlderThan, it has to note when a file was last in the document. Unless the room is known
// not to have changed for that long, a file then goes only in a later call, so call Prune regularly.
func (s *Service) Prune(ctx context.Context, id string, o PruneOptions) (done Pruned, err error) {
	spared := max(0, cmp.Or(o.OlderThan, DefaultOlderThan))
	forgets := spared > max(0, s.host.Files.Retention) // the history may not cover what the document held in that time
	p := filestore.Pruning{Before: time.Now().Add(-spared), Texts: s.texts(ctx, id), DryRun: o.DryRun}
	if forgets {
		p.LastChange = func() (time.Time, error) { return s.lastChange(ctx, id) }
	}
	r, err := s.filesOf(ctx, id, func(standing driver.Standing) error {
		done.InUse = standing.Sessions > 0 && forgets
		return nil
	})
	if err != nil {
		return Pruned{}, err
	}
	if done.InUse {
		p.Before = time.Time{}
	}
	done.Removed, done.Kept, err = r.RemoveUnused(ctx, p)
	if err == nil && !o.DryRun {
		err = s.host.Files.Erase(ctx, id, r.Erased) // a release without files may have erased the room
	}
	return done, err
}

// lastChange returns when a room's document last changed, at the latest. It is zero if the room has no document.
func (s *Service) lastChange(ctx context.Context, id string) (time.Time, error) {
	standing, err := s.host.Standing(ctx, id)
	switch {
	case err != nil || standing.Timestamp == 0:
		return time.Time{}, err
	case standing.LastChange == nil:
		return time.Now(), nil
	}
	return *standing.LastChange, nil
}

// texts returns a room's history and then its document, which is read last so that it is as recent as possible.
func (s *Service) texts(ctx context.Context, id string) filestore.Texts {
	return func(see func([]byte)) error {
		if history := s.host.Files.History; history != nil {
			if err := s.host.Archive(ctx, id); err != nil {
				return err
			}
			if err := history(ctx, id, see); err != nil {
				return err
			}
		}
		doc, err := s.host.Document(ctx, id, nil)
		if errors.Is(err, room.ErrNoRoom) {
			return nil
		}
		if err != nil {
			return err
		}
		text, err := doc.WithoutTombstones().MarshalJSON()
		see(text)
		return err
	}
}
