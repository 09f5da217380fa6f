package commands

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/internal/storage/osfile"
	"github.com/weftsync/weft/internal/storage/wal"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/internal/text/usertext"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store"
)

// maxInput is the size limit for a file sent to a server.
const maxInput = 2 << 30

// readInput reads a JSON file, or standard input if name is "-". Its errors name the file.
func readInput(name string) (text []byte, err error) {
	switch name {
	case "":
		return nil, settings.Invalid("file", "is required: --file FILE, or --file - for standard input")
	case "-":
		text, err = osfile.ReadAllLimited(os.Stdin, maxInput)
	default:
		text, err = osfile.ReadLimited(name, maxInput)
	}
	if err != nil {
		return nil, fmt.Errorf("%s %w", inputName(name), err)
	}
	if text, err = usertext.DecodeJSON(text); err != nil {
		return nil, fmt.Errorf("%s: %w", inputName(name), withField(err))
	}
	return text, nil
}

func inputName(name string) string {
	if name == "-" {
		return "standard input"
	}
	return "the file " + printable(name)
}

// withField adds the faulty field to an error about a JSON file. Names of fields are document
// content, so this is for the person who gave the file, and not for a log.
func withField(err error) error {
	if at, ok := errors.AsType[*usertext.Error](err); ok && at.Field != "" {
		return fmt.Errorf("%w, at %q", err, shorttext.Truncate(at.Field, 200))
	}
	return err
}

// readDocument reads a file to restore from. It rejects a file without a document, or that of a deleted room, which
// would delete everything.
func readDocument(ctx context.Context, name string, stderr io.Writer) (s *room.Snapshot, err error) {
	if inDataFolder(name) {
		s, err = readWithLog(ctx, name, stderr)
	} else {
		s, err = readRoomFile(name)
	}
	if err == nil && (s.Deleted() || s.OnlyBans()) {
		return nil, notADocument(name, errors.New("its room was deleted or never existed: use an earlier export, or the file in the export's folder .weft.deleted"))
	}
	return s, err
}

func readRoomFile(name string) (*room.Snapshot, error) {
	text, err := readInput(name)
	if err != nil {
		return nil, err
	}
	s, err := storage.ParseRoomFile(text)
	if err != nil {
		return nil, notADocument(name, err)
	}
	return s, nil
}

// openRoomFile opens the file of one room, and warns if its folder's write-ahead log is missing.
func openRoomFile(name string, stderr io.Writer) (*store.Folder, error) {
	file, err := store.OpenRoomFile(name)
	if err == nil && file.NotAllSaved() {
		fmt.Fprintf(stderr, "weft: %s may lack the room's last changes, because the write-ahead log of its folder is missing; "+
			"see docs/backup.md#copies-of-a-data-folder\n", name)
	}
	return file, err
}

func readWithLog(ctx context.Context, name string, stderr io.Writer) (*room.Snapshot, error) {
	file, err := openRoomFile(name, stderr)
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // it was only read
	s, err := file.LoadStored(ctx, file.Rooms()[0])
	return s, withField(err)
}

func notADocument(name string, why error) error {
	return fmt.Errorf("%s is not a valid room document: %w", inputName(name), withField(why))
}

// inDataFolder reports whether a path names a room in a folder that has a write-ahead log, which may have later changes.
func inDataFolder(path string) bool {
	has := func(name string) bool {
		_, err := os.Stat(filepath.Join(filepath.Dir(path), name))
		return err == nil
	}
	return filepath.Ext(path) == ".json" && (has(wal.FolderName) || has(wal.PlaceName))
}
