package assembly

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive"
)

// maxConcurrentRemoteSaves lets one node save 1000 rooms in 10 seconds if a save takes 300 ms.
const maxConcurrentRemoteSaves = 32

// openSingle makes the archive this node's storage, with all that the data folder has.
func (n *Node) openSingle(ctx context.Context) (openStorage, error) {
	starting, cancel := context.WithTimeoutCause(ctx, n.StartTimeout, n.errStartTimeout())
	defer cancel()
	a, err := n.OpenArchive(starting)
	if err == nil {
		err = n.prepareWAL(starting, a)
	}
	if err != nil {
		return openStorage{}, err
	}
	n.archive = a
	f := &fence{archive: a, timeout: n.ShutdownTimeout, needed: make(chan struct{})}
	f.ctx, f.raise = context.WithCancelCause(context.Background())
	onHandoverRequest := func(successor string) { f.raise(fmt.Errorf("%w to the node %q", errHandedOver, successor)) }
	config := driver.Within(n.Env, archive.SingleConfig{Name: n.Name(), OnAsked: onHandoverRequest, OnFenced: f.raise})
	if f.single, err = n.TakeArchive(ctx, a, config); err != nil {
		return openStorage{}, err
	}
	return openStorage{Description: storage.Describe(f.single), closer: f, fence: f}, nil
}

var (
	errHandedOver = errors.New("it has handed the archive over")
	// ErrNeededAgain says why a node should be started again; see [Node.NeededAgain].
	ErrNeededAgain = errors.New("the node that took the archive has stopped, or does not answer")
)

// fence is raised when another process asks for the archive, or has taken it. The node then stays up
// without serving: if it exited, it would be restarted and take the archive back. A nil fence is never raised.
type fence struct {
	archive *archive.Archive
	single  *archive.Single
	timeout time.Duration // for saving the rooms, and for releasing the archive

	ctx    context.Context // ends with the reason
	raise  context.CancelCauseFunc
	needed chan struct{} // closed if the other process has gone again
}

// Close releases the archive.
func (f *fence) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), f.timeout)
	defer cancel()
	return f.single.Close(ctx)
}

// lines returns the reason why the node serves no more, if there is one.
func (f *fence) lines() []string {
	if f == nil || f.ctx.Err() == nil {
		return nil
	}
	return []string{"this node serves no rooms: " + shorttext.OneLine(context.Cause(f.ctx))}
}

// enforce closes all rooms once the fence is raised, releases the archive, and waits to be needed again. stop ends the
// watch and waits for it.
func (f *fence) enforce(rooms *room.Manager, hooks *localWebhooks, log *slog.Logger) (stop func()) {
	if f == nil {
		return func() {}
	}
	return Background(func(ctx context.Context) {
		if !flow.Until(ctx, f.ctx.Done()) {
			return
		}
		level, why := slog.LevelError, context.Cause(f.ctx)
		saving := ctx // without a deadline no save is retried, which would be pointless on a fenced node
		if errors.Is(why, errHandedOver) {
			var cancel context.CancelFunc
			saving, cancel = context.WithTimeout(ctx, f.timeout)
			defer cancel()
			level = slog.LevelInfo
		}
		log.Log(ctx, level, "this node closes its sockets, and serves no rooms for as long as another has the archive", "reason", why)
		err := rooms.CloseAll(saving, wire.CloseRestart)
		if err != nil {
			f.single.NotAllSaved()
		}
		if err = errors.Join(err, hooks.handOver(errors.Is(why, errHandedOver)), f.Close()); err != nil {
			log.Error("not everything was saved before the other node took over; pages will send it what it lacks", "error", err)
		}
		if f.archive.AwaitVacancy(ctx) == nil {
			close(f.needed)
		}
	})
}
