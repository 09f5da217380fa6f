package server

import (
	"cmp"
	"context"
	"errors"

	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/location"
	"github.com/weftsync/weft/store/archive/postgres"
)

// openArchive opens the configured archive, and in development mode first creates it. It waits for
// one that does not answer until ctx ends.
func (s *server) openArchive(ctx context.Context) (a *archive.Archive, err error) {
	o := s.settings
	url := o.Archive.URL
	if o.Archive.File != nil { // a server that starts again in the same process has the rotated login
		if url, err = settings.ArchiveURL(o.Archive.File.Content); err != nil {
			return nil, err
		}
	}
	c, open := archive.Config{Logger: s.log, Retention: cmp.Or(o.HistoryRetention, archive.OnlyPresent)}, location.Open
	if o.Dev {
		open = location.Create
	}
	err = s.node.AwaitArchive(ctx, func(ctx context.Context) (err error) {
		if c.Backend == nil {
			backend, name, closeAuthorizer, err := open(ctx, url)
			if err != nil {
				return err
			}
			c.Backend, c.Location, s.closeArchive = backend, name, closeAuthorizer
		}
		if o.Dev {
			if _, err := archive.Init(ctx, c); err != nil {
				return err
			}
		}
		a, err = archive.Open(ctx, c)
		return err
	})
	s.files.addLogin(o.Archive.File, func(ctx context.Context, content []byte) error {
		return rotateArchiveLogin(ctx, c.Backend, url, content)
	})
	return a, err
}

// rotateArchiveLogin takes the user and password from a new URL for the Postgres in use, if they work. No other store has
// a login in its URL.
func rotateArchiveLogin(ctx context.Context, inUse archive.Backend, openedAt string, content []byte) error {
	url, err := settings.ArchiveURL(content)
	if err != nil {
		return err
	}
	database, isPostgres := inUse.(*postgres.Backend)
	if next, err := postgres.Parse(url); isPostgres && err == nil {
		return loginFailure(database.Rotate(ctx, next))
	}
	if url != openedAt {
		return errors.New("has another URL, which requires a restart of this node")
	}
	return nil
}

// takeOverArchive acquires the archive when this node may, and copies the data folder's rooms into it.
func (s *server) takeOverArchive(ctx context.Context, a *archive.Archive, c archive.SingleConfig) (*archive.Single, error) {
	single, err := s.takeArchive(ctx, a, c)
	if err != nil {
		return nil, err
	}
	if err := s.takeOverFolder(ctx, a, single); err != nil {
		ctx, cancel := context.WithTimeout(context.Background(), s.settings.ShutdownTimeout)
		defer cancel()
		return nil, errors.Join(err, single.Close(ctx))
	}
	return single, nil
}
