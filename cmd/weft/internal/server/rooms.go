package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"

	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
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
	// drop replaces End and finish if no sockets were ever served.
	drop() error
	// unsaved says what would be lost if the process ended now.
	unsaved() string
}

// openRooms opens the configured room host. ctx applies only to opening it.
func (s *server) openRooms(ctx context.Context) (roomHost, error) {
	if s.settings.Shared() {
		return s.joinCluster(ctx)
	}
	return s.newLocalRooms(ctx)
}

// localRooms are rooms hosted by this process alone.
type localRooms struct {
	*room.Manager
	storage openStorage
	hooks   *localWebhooks // nil without webhooks
	log     *slog.Logger
	unwatch func() // stops watching the storage's fence
}

func (s *server) newLocalRooms(ctx context.Context) (*localRooms, error) {
	o := s.settings
	storage, err := s.openStore(ctx)
	if err != nil {
		return nil, err
	}
	config := o.Rooms
	config.Storage, config.Logger, config.DrainRate = storage.Storage, s.log, o.Cluster.DrainRate
	if o.Archived() {
		config.SavesAtOnce = archiveSavesAtOnce
	}
	if config.Timings, err = wsconn.NewRoomTimings(s.metrics); err != nil {
		return nil, errors.Join(err, storage.close())
	}
	config.Timings.WALSync = s.timeWAL()
	var hooks *localWebhooks
	if o.Webhooks.Wanted() {
		if hooks, err = s.openWebhooks(); err != nil {
			return nil, errors.Join(err, storage.close())
		}
		config.Notices = hooks.queue
	}
	rooms := room.NewManager(config)
	s.health.watch(func() []string {
		if o.Archived() { // a failing archive is reported, but rooms in use go on
			return append(heldLines(rooms.State()), storage.fence.lines()...)
		}
		return append(heldLines(rooms.State()), unsavedLines(rooms.Stats().Unsaved)...)
	})
	s.fence = storage.fence
	l := &localRooms{rooms, storage, hooks, s.log, storage.fence.enforce(rooms, hooks, s.log)}
	s.watchWAL(rooms.Stats)
	if err := errors.Join(s.openWAL(ctx, rooms), wsconn.RegisterRooms(s.metrics, rooms.Stats)); err != nil {
		return nil, errors.Join(err, l.drop())
	}
	return l, nil
}

// heldLines returns the reason a cordoned or drained node should get no new clients.
func heldLines(s room.NodeState) []string {
	if s == room.NodeActive {
		return nil
	}
	return []string{"this node is " + string(s) + "; run weft uncordon to return it to service"}
}

// CloseAll is that of the manager, except that a fenced node does not retry its saves.
func (l *localRooms) CloseAll(ctx context.Context, c protocol.Close) error {
	if f := l.storage.fence; f != nil && errors.Is(context.Cause(f.ctx), archive.ErrFenced) {
		ctx = context.WithoutCancel(ctx)
	}
	return l.Manager.CloseAll(ctx, c)
}

// finish closes the storage. It returns an error if rooms were not saved, and logs which ones.
func (l *localRooms) finish(err error) error {
	if kept, ok := l.storage.Storage.(interface{ NotAllSaved() }); ok && err != nil {
		kept.NotAllSaved()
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
	if len(rooms) > maxUnsavedListed {
		return fmt.Sprintf("%s, among them %q", text, rooms[:maxUnsavedListed])
	}
	return fmt.Sprintf("%s, %q", text, rooms)
}

func (l *localRooms) host() room.Host { return l.Manager }

func (l *localRooms) drop() error {
	return errors.Join(l.CloseAll(context.Background(), protocol.CloseRestart), l.close())
}

// storeName returns the name of the storage backend.
func storeName(o *settings.Server) string {
	if o.Shared() {
		return "redis"
	}
	if o.Archived() {
		return "archive"
	}
	return o.Store
}

// reportUnsaved logs each of the errors that err joins, and counts them.
func reportUnsaved(err error, log *slog.Logger) error {
	unsaved := errorList(err)
	for _, err := range unsaved {
		log.Error("a room was not saved at shutdown; its last changes are lost, unless the write-ahead log has them", "error", err)
	}
	if len(unsaved) > 0 {
		return fmt.Errorf("rooms that were not saved: %d", len(unsaved))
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
	room.Storage
	closer io.Closer
	fence  *fence // nil without an archive
}

// openStore opens the configured storage. Failures are settings errors, except when another process
// holds the folder, since that process may exit.
func (s *server) openStore(ctx context.Context) (openStorage, error) {
	if s.settings.Archived() {
		return s.openSingle(ctx)
	}
	if s.settings.Store == settings.StoreMemory {
		return openStorage{Storage: &store.Memory{}}, nil
	}
	files, err := store.NewFile(s.settings.DataDir)
	switch {
	case errors.Is(err, store.ErrInUse):
		return openStorage{}, err
	case err != nil:
		return openStorage{}, settings.Wrong("data-dir", "%w", err)
	}
	for _, note := range files.Notes() {
		s.log.Warn(note)
	}
	return openStorage{Storage: files, closer: files}, nil
}

func (s openStorage) close() error {
	if s.closer == nil {
		return nil
	}
	return s.closer.Close()
}
