package assembly

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/internal/storage/transient"
	"github.com/weftsync/weft/internal/text/setting"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/wsconn"
)

// roomHost holds the rooms: this process and its storage, or a node of a
// cluster.
type roomHost interface {
	// host returns the manager or the node, for sockets and backends.
	host() room.Host
	// finish is called once, with the result of [wsconn.Server.End].
	finish(err error) error
	// webhooks returns the rooms' webhooks, or nil.
	webhooks() *webhooks
	// memos returns what is stored with the rooms, or nil.
	memos() storage.Memos
	// drop replaces End and finish if no sockets were ever served.
	drop() error
	// unsaved says what would be lost if the process ended now.
	unsaved() string
}

// localRooms are rooms hosted by this process alone.
type localRooms struct {
	*room.Manager
	storage openStorage
	hooks   *localWebhooks // nil without webhooks
	log     *slog.Logger
	unwatch func() // stops watching the storage's fence
}

func (n *Node) newLocalRooms(ctx context.Context) (*localRooms, error) {
	storage, err := n.openStore(ctx)
	if err != nil {
		return nil, err
	}
	config := n.Rooms
	config.Storage = storage.Storage
	if n.archived() || n.hasAppStorage() {
		config.SavesAtOnce = cmp.Or(config.SavesAtOnce, maxConcurrentRemoteSaves)
	}
	if config.Timings, err = wsconn.NewRoomTimings(n.Metrics); err != nil {
		return nil, errors.Join(err, storage.close())
	}
	config.Timings.WALSync = n.timeWAL()
	var hooks *localWebhooks
	if n.Webhooks != nil {
		if hooks, err = n.openWebhooks(ctx, storage.fence); err != nil {
			return nil, errors.Join(err, storage.close())
		}
		config.Notices = hooks.queue
	}
	rooms := room.NewManager(config)
	n.Health.setReadinessCheck(func() []string {
		if n.archived() || n.hasAppStorage() { // its failures are reported, but rooms in use go on
			return append(cordonLines(rooms.State()), storage.fence.lines()...)
		}
		return append(cordonLines(rooms.State()), unsavedLines(rooms.Stats().Unsaved)...)
	})
	n.watchAppStorage(rooms.Stats)
	n.fence = storage.fence
	l := &localRooms{rooms, storage, hooks, n.Logger, storage.fence.enforce(rooms, hooks, n.Logger)}
	n.watchWAL(rooms.Stats)
	if err := errors.Join(n.openWAL(ctx, rooms), wsconn.RegisterRooms(n.Metrics, rooms.Stats)); err != nil {
		return nil, errors.Join(err, l.drop())
	}
	return l, nil
}

// cordonLines returns the reason a cordoned or drained node should get no new clients.
func cordonLines(s driver.NodeState) []string {
	if s == driver.NodeActive {
		return nil
	}
	return []string{"this node is " + string(s) + "; run weft uncordon to return it to service"}
}

// CloseAll is that of the manager, except that a fenced node does not retry its saves, and that a room which an
// application's storage rejects does not block the shutdown.
func (l *localRooms) CloseAll(ctx context.Context, c wire.Close) error {
	if f := l.storage.fence; f != nil && errors.Is(context.Cause(f.ctx), archive.ErrFenced) {
		ctx = context.WithoutCancel(ctx)
	}
	if l.storage.Kind == storage.App {
		ctx = driver.WithGiveUp(ctx, transient.KeepsRejecting)
	}
	return l.Manager.CloseAll(ctx, c)
}

// finish closes the storage. It returns an error if rooms were not saved, and logs which ones.
func (l *localRooms) finish(err error) error {
	if err != nil {
		l.storage.NotAllSaved()
	}
	if errors.Is(err, room.ErrStillSaving) {
		return err // the storage is still in use
	}
	return errors.Join(reportUnsaved(err, l.log), l.close())
}

func (l *localRooms) close() error {
	l.unwatch()
	if l.hooks == nil {
		return l.storage.close()
	}
	return errors.Join(l.hooks.close(), l.storage.close())
}

func (l *localRooms) webhooks() *webhooks {
	if l.hooks == nil {
		return nil
	}
	return &l.hooks.webhooks
}

func (l *localRooms) unsaved() string {
	rooms := l.Unsaved()
	if len(rooms) == 0 {
		return "all rooms are saved"
	}
	text := fmt.Sprintf("rooms with changes that are not saved: %d", len(rooms))
	if len(rooms) > MaxRoomsListed {
		return fmt.Sprintf("%s, among them %q", text, rooms[:MaxRoomsListed])
	}
	return fmt.Sprintf("%s, %q", text, rooms)
}

func (l *localRooms) memos() storage.Memos { return l.storage.Memos }

func (l *localRooms) host() room.Host { return l.Manager }

func (l *localRooms) drop() error {
	return errors.Join(l.CloseAll(context.Background(), wire.CloseRestart), l.close())
}

// reportUnsaved logs each of the errors that err joins, and counts them.
func reportUnsaved(err error, log *slog.Logger) error {
	unsaved := errorList(err)
	for _, err := range unsaved {
		log.Error("a room was not saved at shutdown; its last changes are lost, unless the write-ahead log has them", "error", err)
	}
	if len(unsaved) > 0 {
		return fmt.Errorf("rooms that were not saved: %d; the first: %w", len(unsaved), unsaved[0])
	}
	return nil
}

// errorList splits an error built by errors.Join.
func errorList(err error) []error {
	if err == nil {
		return nil
	}
	var joined interface{ Unwrap() []error }
	if errors.As(err, &joined) {
		return joined.Unwrap()
	}
	return []error{err}
}

// openStorage is a storage and its optional closer.
type openStorage struct {
	*storage.Description
	closer io.Closer
	fence  *fence // nil without an archive
}

// openStore opens the configured storage. Failures are errors of the config, except when another process
// holds the folder, since that process may exit.
func (n *Node) openStore(ctx context.Context) (openStorage, error) {
	if n.archived() {
		return n.openSingle(ctx)
	}
	if n.Storage.Kind != storage.None {
		return n.openAppStorage()
	}
	files, err := n.openFolder(n.DataDir)
	if err != nil {
		return openStorage{}, err
	}
	return openStorage{Description: storage.Describe(files), closer: files}, nil
}

// openFolder opens the data folder, or a folder in it.
func (n *Node) openFolder(dir string) (*store.File, error) {
	files, err := store.NewFile(dir)
	switch {
	case errors.Is(err, store.ErrInUse):
		return nil, err
	case err != nil:
		return nil, n.Env.Spelling.Invalid(setting.DataDir, err)
	}
	for _, note := range files.Notes() {
		n.Logger.Warn(note)
	}
	return files, nil
}

func (s openStorage) close() error {
	if s.closer == nil {
		return nil
	}
	return s.closer.Close()
}
