package assembly

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/internal/storage/wal"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store"
)

// LeftBehind is a data folder that a node does not serve, but would with other settings. Its rooms would look empty.
type LeftBehind struct {
	Dir string // empty if there is none; it need not exist
	// Because names the setting that puts the rooms elsewhere, and Remedy says what to do. Both go into the warning.
	Because, Remedy string
	// Refuse, if set, returns the error for a node that has no rooms at all, while the folder has the given number.
	Refuse func(rooms int) error
}

// importCaution is for a folder that has been imported before, or has been copied since the archive took it over.
const importCaution = ". An import also brings back the rooms that were deleted or erased since the folder was in use"

// checkLeftBehind warns of rooms that were left in a data folder, in the log and in /readyz?verbose. It fails only for a node
// without any room: one that has rooms may have run beside the folder for long, and must still start.
func (n *Node) checkLeftBehind(ctx context.Context) error {
	left := n.LeftBehind
	if left.Dir == "" {
		return nil
	}
	rooms := roomsIn(left.Dir)
	if rooms == 0 {
		return nil
	}
	what := " has rooms that this server does not serve, because " + left.Because + ": " + left.Remedy + importCaution
	switch {
	case n.isTakenOver(ctx, left.Dir):
		what = " has old copies of rooms that the archive has taken over, and erasing a room does not reach them: remove the folder"
	case left.Refuse != nil && n.hasNoRooms(ctx):
		return left.Refuse(rooms)
	}
	n.Logger.Warn("a data folder"+what, "folder", left.Dir, "count", rooms)
	n.Health.AddCheck("data folder", func() []string {
		if roomsIn(left.Dir) == 0 {
			return nil
		}
		return []string{"the data folder " + strconv.Quote(left.Dir) + what}
	})
	return nil
}

// hasNoRooms reports whether the node is known to have no room, not even in its archive.
func (n *Node) hasNoRooms(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, n.StartTimeout)
	defer cancel()
	ids, _, err := n.Host().ExportIDs(ctx, room.ListOptions{Limit: 1})
	return err == nil && len(ids) == 0
}

// roomsIn counts the rooms in a data folder, and changes nothing there. It returns 0 for a folder with other files.
func roomsIn(dir string) int {
	entries, _ := os.ReadDir(dir) // a folder that cannot be read has nothing to offer
	var files []string
	for _, e := range entries {
		if !e.IsDir() && strings.HasSuffix(e.Name(), ".json") && !strings.HasPrefix(e.Name(), ".weft") {
			files = append(files, filepath.Join(dir, e.Name()))
		}
	}
	_, err := os.Stat(filepath.Join(dir, ".weft.lock"))
	switch usedByWeft := err == nil; {
	case usedByWeft && len(files) == 0:
		return loggedRooms(dir)
	case usedByWeft, slices.ContainsFunc(files[:min(len(files), maxSamples)], isRoomFile):
		return len(files)
	}
	return 0
}

// A folder without Weft's lock file may be a copy, or the published server's. A sample of its files shows whether it
// holds rooms.
const maxSamples, maxSampleBytes = 8, 16 << 20

func isRoomFile(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() || info.Size() > maxSampleBytes {
		return false
	}
	text, err := os.ReadFile(path)
	if err == nil {
		_, err = storage.ParseRoomFile(text)
	}
	return err == nil
}

// loggedRooms counts the rooms of a node that crashed before its first save. That locks the folder for a moment, so it
// first looks whether there is a log.
func loggedRooms(dir string) int {
	segments, _ := os.ReadDir(filepath.Join(dir, wal.FolderName))
	if !slices.ContainsFunc(segments, func(e os.DirEntry) bool { return strings.HasSuffix(e.Name(), wal.Suffix) }) {
		return 0
	}
	folder, err := store.OpenFolder(dir)
	if err != nil { // a running node serves it
		return 0
	}
	defer folder.Close() //nolint:errcheck // it was only read
	return len(folder.Rooms())
}
