package server

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/store/archive"
)

// archiveSavesAtOnce lets one node save 1000 rooms in 10 seconds if a save takes 300 ms.
const archiveSavesAtOnce = 32

// openSingle makes the archive this node's storage, with all that the data folder has.
func (s *server) openSingle(ctx context.Context) (openStorage, error) {
	starting, cancel := context.WithTimeoutCause(ctx, s.settings.StartTimeout, s.startedTooLate())
	defer cancel()
	a, err := s.openArchive(starting)
	if err != nil {
		return openStorage{}, err
	}
	f := new(fence)
	f.ctx, f.raise = context.WithCancelCause(context.Background())
	var single *archive.Single
	if err := s.awaitArchive(starting, func(ctx context.Context) (err error) {
		single, err = a.Single(ctx, archive.SingleConfig{Name: nodeName(s.settings), OnFenced: f.raise})
		return err
	}); err != nil {
		return openStorage{}, err
	}
	storage := openStorage{single, singleCloser{single, s.settings.ShutdownTimeout}, f}
	if err := s.takeOverFolder(ctx, a, single); err != nil {
		return openStorage{}, errors.Join(err, storage.close())
	}
	return storage, nil
}

type singleCloser struct {
	single *archive.Single
	within time.Duration
}

func (c singleCloser) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), c.within)
	defer cancel()
	return c.single.Close(ctx)
}

// fence is raised when another process takes the archive. The node then stays up without serving: if it
// exited, it would be restarted and take the archive back. A nil fence is never raised.
type fence struct {
	ctx   context.Context // ends with the reason
	raise context.CancelCauseFunc
}

// lines returns the reason why the node serves no more, if there is one.
func (f *fence) lines() []string {
	if f == nil || f.ctx.Err() == nil {
		return nil
	}
	return []string{"this node serves no rooms: " + cli.OneLine(context.Cause(f.ctx))}
}

// enforce closes all rooms once the fence is raised. stop ends the watch and waits for it.
func (f *fence) enforce(rooms *room.Manager, log *slog.Logger) (stop func()) {
	if f == nil {
		return func() {}
	}
	return background(func(ctx context.Context) {
		select {
		case <-ctx.Done():
		case <-f.ctx.Done():
			log.Error("this node closes its sockets and serves no rooms until it is restarted", "error", context.Cause(f.ctx))
			_ = rooms.CloseAll(ctx, protocol.CloseRestart) // the shutdown reports what is not saved
		}
	})
}
