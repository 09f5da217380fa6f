package archive

import (
	"context"
	"errors"

	"github.com/weftsync/weft/room"
)

// SingleConfig configures a [Single].
type SingleConfig struct {
	// Name names the node in the marker.
	Name string
	// OnFenced, if set, is called once if another node has taken the archive over.
	OnFenced func(error)
}

// Single is an archive that one node uses as its [room.Storage].
type Single struct{ *Archive }

// Single takes the archive over for one node.
func (a *Archive) Single(ctx context.Context, c SingleConfig) (*Single, error) {
	return nil, errors.ErrUnsupported
}

// ListRooms implements [room.Lister].
func (s *Single) ListRooms(ctx context.Context, prefix, after string, limit int) ([]room.Stored, error) {
	return nil, errors.ErrUnsupported
}

// Memos is as for store.File.
func (s *Single) Memos(ctx context.Context, known string) (all map[string]string, version string, err error) {
	return nil, "", errors.ErrUnsupported
}

// SetMemo is as for store.File.
func (s *Single) SetMemo(ctx context.Context, name, text string) error { return errors.ErrUnsupported }

// NotAllSaved keeps Close from counting as a clean stop.
func (s *Single) NotAllSaved() {}

// Close gives the archive up.
func (s *Single) Close(ctx context.Context) error { return errors.ErrUnsupported }
