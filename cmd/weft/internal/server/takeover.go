package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"syscall"

	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/cmd/weft/internal/transfer"
	"github.com/weftsync/weft/internal/assembly"
	"github.com/weftsync/weft/internal/assembly/revoke"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store"
)

// takeOverFolder copies to the archive what the data folder has and the archive lacks, so that no
// room is served empty. It changes nothing in the folder, which need not exist.
func (s *server) takeOverFolder(ctx context.Context, to room.Storage, memos storage.Memos) error {
	rooms, err := s.copyFolder(ctx, to, memos)
	if err == nil && rooms > 0 {
		s.log.Info("the archive now has everything in the data folder, whose files are no longer updated or erased and can be removed", "count", rooms)
	}
	return err
}

// copyFolder does the work of takeOverFolder, and returns the number of rooms that it has compared.
func (s *server) copyFolder(ctx context.Context, to room.Storage, memos storage.Memos) (int, error) {
	dir := s.settings.DataDir
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return 0, nil
	}
	folder, unopened := store.OpenFolder(dir)
	switch {
	case unopened == nil:
		defer folder.Close() //nolint:errcheck // it was only read
	case !errors.Is(unopened, store.ErrInUse):
		return 0, settings.Invalid("data-dir", "%w", unopened)
	case !s.isSuccessor: // otherwise the archive's holder may keep its webhooks there
		return 0, unopened
	}
	fingerprint, err := assembly.FolderFingerprint(dir)
	if err != nil {
		return 0, settings.Invalid("data-dir", "the folder %q cannot be read: %w", dir, err)
	}
	known, _, err := memos.Memos(ctx, "")
	switch {
	case err != nil || known[assembly.TakenOverMemo] == fingerprint || unopened != nil && fingerprint == assembly.EmptyFingerprint:
		return 0, err
	case unopened != nil:
		return 0, unopened
	}

	var (
		done     int
		failed   error
		diverged []string
	)
	job := transfer.Job{
		Each: func(id string, _ transfer.Result, err error) {
			done++
			s.node.Health.Wait(fmt.Errorf("copying the data folder to the archive: %d rooms are done", done))
			switch {
			case errors.Is(err, transfer.ErrDiverged):
				diverged = append(diverged, id)
			case err != nil:
				s.log.Error("a room of the data folder cannot be copied to the archive", "room", id, "error", err)
				failed = cmp.Or(failed, fmt.Errorf("room %q: %w", id, err))
			}
		},
		Revocations: func(int, transfer.Result) {},
		Files:       func(int) {},
		OnError:     func(err error) { failed = cmp.Or(failed, err) },
		IsFatal:     func(error) bool { return false },
	}
	if err := cmp.Or(job.TakeOver(ctx, transfer.FromFolder(folder), to, revoke.New(memos)), failed); err != nil {
		return 0, fmt.Errorf("the data folder %q cannot be copied to the archive; if a file is at fault, repair it or move it away: %w", dir, err)
	}
	if len(diverged) > 0 {
		return 0, s.divergedError(diverged)
	}
	if fingerprint == assembly.EmptyFingerprint {
		return done, nil
	}
	return done, memos.SetMemo(ctx, assembly.TakenOverMemo, fingerprint)
}

func (s *server) divergedError(rooms []string) error {
	o := s.settings
	archive := `--archive-url "$URL"`
	switch {
	case o.Archive.File != nil:
		archive = "--archive-url-file " + settings.ShellWord(o.Archive.File.Path)
	case strings.HasPrefix(o.Archive.URL, "file:"): // it has no password
		archive = "--archive-url " + settings.ShellWord(o.Archive.URL)
	}
	return settings.Invalid("data-dir", "%w, in %d of the rooms, such as %q. All other rooms are in the archive. To keep the archive's rooms, move the folder away. "+
		"To make every room that the folder has match its file instead, run: weft import %s %s --if-exists restore",
		transfer.ErrDiverged, len(rooms), rooms[:min(len(rooms), assembly.MaxRoomsListed)], settings.ShellWord(o.DataDir), archive)
}
