package main

import (
	"context"
	"errors"
	"fmt"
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

func (p *program) undoRenames() command {
	var table settings.Table
	return command{name: "undo-renames", args: "FOLDER", usage: "undo the renaming of files that took place when a data folder was first opened", table: table, run: func(_ context.Context, sources settings.Sources) error {
		dirs, problems := table.Read(sources)
		if err := first(problems); err != nil {
			return err
		}
		if len(dirs) != 1 {
			return settings.Misused("a folder is required: weft undo-renames FOLDER")
		}
		notes, err := store.UndoRenames(dirs[0])
		for _, note := range notes {
			fmt.Fprintln(p.stdout, note)
		}
		return err
	}}
}
