package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/store"
	"github.com/weftsync/weft/wsconn"
)

// roomHost holds the rooms: this process and its storage, or a node of a
// cluster.
type roomHost interface {
	wsconn.Rooms
	// host returns the interface that backends use.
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
func openRooms(ctx context.Context, o *settings.Server, h *health, files *rotation, metrics *prometheus.Registry, log *slog.Logger) (roomHost, error) {
	if o.Shared() {
		return joinCluster(ctx, o, h, files, metrics, log)
	}
	return newLocalRooms(o, h, files, metrics, log)
}

// localRooms are rooms hosted by this process alone.
type localRooms struct {
	*room.Manager
	storage openStorage
	hooks   *localWebhooks // nil without webhooks
	log     *slog.Logger
}

func newLocalRooms(o *settings.Server, h *health, files *rotation, metrics *prometheus.Registry, log *slog.Logger) (*localRooms, error) {
	storage, err := openStore(o, log)
	if err != nil {
		return nil, err
	}
	config := o.Rooms
	config.Storage, config.Logger, config.DrainRate = storage.Storage, log, o.Cluster.DrainRate
	if config.Timings, err = wsconn.NewRoomTimings(metrics); err != nil {
		return nil, errors.Join(err, storage.close())
	}
	var hooks *localWebhooks
	if o.Webhooks.Wanted() {
		if hooks, err = openWebhooks(o, files, metrics, log); err != nil {
			return nil, errors.Join(err, storage.close())
		}
		config.Notices = hooks.queue
	}
	rooms := room.NewManager(config)
	unsaved := func() []string { return unsavedLines(rooms.Stats().Unsaved) }
	h.watch(func() []string { return append(heldLines(rooms.State()), unsaved()...) })
	l := &localRooms{rooms, storage, hooks, log}
	if err := wsconn.RegisterRooms(metrics, rooms.Stats); err != nil {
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

// finish closes the storage. It returns an error if rooms were not saved, and logs which ones.
func (l *localRooms) finish(err error) error {
	if files, ok := l.storage.Storage.(*store.File); ok && err != nil {
		files.NotAllSaved()
	}
	if errors.Is(err, room.ErrStillSaving) {
		return err // the storage is still in use
	}
	return errors.Join(reportUnsaved(err, l.log), l.close())
}

func (l *localRooms) close() error {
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
	return o.Store
}
