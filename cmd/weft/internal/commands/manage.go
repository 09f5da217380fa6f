package commands

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"

	"github.com/weftsync/weft/cmd/weft/internal/transfer"
	"github.com/weftsync/weft/internal/assembly/revoke"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

// exclusiveStorage is a single node's storage, opened exclusively by a command.
type exclusiveStorage interface {
	room.Storage
	storage.Memos
	NotAllSaved()
}

// openManager opens the rooms of a storage, after it has saved the changes that a crash has left in the write-ahead log.
func openManager(ctx context.Context, s exclusiveStorage, closeStorage func(context.Context) error, ruleSet *room.Rules, stderr io.Writer) (to transfer.Destination, close func() error) {
	var level slog.LevelVar
	level.Set(slog.LevelWarn)
	log := slog.New(slog.NewTextHandler(stderr, &slog.HandlerOptions{Level: &level}))
	rooms := room.NewManager(withoutMemoryLimit(room.Config{Storage: s, IdleTimeout: evictAfter, Limits: unlimited(), Rules: ruleSet, Logger: log}))
	if err := rooms.OpenWAL(ctx); err != nil {
		fmt.Fprintln(stderr, "weft:", err)
	}
	level.Set(slog.LevelError + 1) // the command itself reports its rooms' errors
	return transfer.Destination{Rooms: rooms, Revocations: revoke.New(s)}, func() error {
		ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
		defer cancel()
		err := rooms.CloseAll(ctx, protocol.CloseNormal)
		if err != nil {
			s.NotAllSaved()
		}
		return errors.Join(err, closeStorage(ctx))
	}
}

// loadFrom adapts a source to the Load method of a [room.Storage].
func loadFrom(from transfer.Source) readOnly {
	return func(ctx context.Context, id string) (*room.Snapshot, error) {
		s, err := from.Export(ctx, id)
		if errors.Is(err, room.ErrNoRoom) {
			return nil, nil
		}
		return s, err
	}
}

// withoutMemoryLimit lets a command open every stored room, since nobody would ask again after a refusal.
func withoutMemoryLimit(c room.Config) room.Config {
	return driver.Within(driver.NewEnv(commandNode, nil), c)
}
