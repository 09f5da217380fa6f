package main

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/wsconn"
)

// end shuts down a server whose client port is open. /readyz turns 503, the client port closes, and
// [wsconn.Server.End] does the rest. weft_drain_sockets_remaining reports how many sockets are
// left. The admin address keeps serving throughout. end does not wait for plain HTTP connections,
// idle or not.
func end(o *settings.Server, h *health, public *listener, sockets *wsconn.Server, rooms roomHost) error {
	h.set(shuttingDown)
	sockets.Refuse()
	public.refuse()
	return rooms.finish(sockets.End(wsconn.EndConfig{DrainTimeout: o.DrainTimeout, DrainRate: o.Cluster.DrainRate, SaveTimeout: o.ShutdownTimeout}))
}

// reportUnsaved logs each of the errors that err joins, and counts them.
func reportUnsaved(err error, log *slog.Logger) error {
	unsaved := errorList(err)
	for _, err := range unsaved {
		log.Error("a room was not saved at shutdown; its last changes are lost", "error", err)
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
