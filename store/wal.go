package store

import (
	"context"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/weftsync/weft/internal/storage/wal"
)

// readWALInfo finds out where a folder's write-ahead log is. last is the content of its lock file.
func readWALInfo(dir string, last usage) wal.StorageInfo {
	// Without the path or the place, only the log in the folder itself is found.
	absolute, _ := filepath.Abs(dir)
	place, _ := read(context.Background(), filepath.Join(dir, wal.PlaceName))
	logInfo := wal.StorageInfo{
		Segments: logIn(dir), ID: url.PathEscape(absolute), Location: absolute, Files: true,
		Place: string(place), Unsettled: last.Open,
	}
	if logged := logInfo.AsLogged(); logged.ID == url.PathEscape(logged.Location) { // otherwise the log is an archive's
		return logged
	}
	return logInfo
}

// walInfo tells a [room.Manager] where its write-ahead log may be.
func (f *File) walInfo() wal.StorageInfo {
	logInfo := f.logInfo
	logInfo.Segments = logIn(f.dir) // opening a log takes ownership of its Segments
	logInfo.SetPlace = f.setPlace
	return logInfo
}

func (f *File) setPlace(ctx context.Context, place string) error {
	path := filepath.Join(f.dir, wal.PlaceName)
	if place == "" {
		return os.RemoveAll(path)
	}
	if err := f.disk.replace(ctx, path, strings.NewReader(place)); err != nil {
		return err
	}
	return f.syncFolder()
}

func logIn(dir string) wal.Segments { return wal.NewFolder(filepath.Join(dir, wal.FolderName)) }

// hasRoomsWithoutLog reports whether a folder that awaits its takeover has rooms, and no log in it.
func hasRoomsWithoutLog(dir string) bool {
	files, _ := publishedFiles(dir) // the takeover reports an unreadable folder
	return len(files) > 0 && !exists(filepath.Join(dir, wal.FolderName))
}

// readLog reads the write-ahead log of a folder's last node.
func readLog(dir string) (*wal.Tails, error) {
	ctx := context.Background()
	return wal.Read(ctx, readWALInfo(dir, usage{}).Last(ctx))
}

// isLogMissing reports whether a folder is known to have unsaved changes in a log that [readLog] does not find.
func isLogMissing(dir string) bool {
	file, _, err := openRegular(filepath.Join(dir, lockName), os.O_RDONLY)
	if err != nil {
		return false
	}
	defer file.Close() //nolint:errcheck // it was only read
	last, err := readUsage(file)
	return err == nil && readWALInfo(dir, last).CheckLast(context.Background(), nil) != nil
}
