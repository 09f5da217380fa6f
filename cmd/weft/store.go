package main

import (
	"errors"
	"io"
	"log/slog"

	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store"
)

// openStorage is a storage and its optional closer.
type openStorage struct {
	room.Storage
	closer io.Closer
}

// openStore opens the configured storage. Failures are settings errors, except when another process
// holds the folder, since that process may exit.
func openStore(o *settings.Server, log *slog.Logger) (openStorage, error) {
	if o.Store == settings.StoreMemory {
		return openStorage{Storage: &store.Memory{}}, nil
	}
	files, err := store.NewFile(o.DataDir)
	switch {
	case errors.Is(err, store.ErrInUse):
		return openStorage{}, err
	case err != nil:
		return openStorage{}, settings.Wrong("data-dir", "%w", err)
	}
	for _, note := range files.Notes() {
		log.Warn(note)
	}
	return openStorage{files, files}, nil
}

func (s openStorage) close() error {
	if s.closer == nil {
		return nil
	}
	return s.closer.Close()
}
