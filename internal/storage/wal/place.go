package wal

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
)

// InStorage is the [StorageInfo.Place] of a log in [StorageInfo.Segments].
const InStorage = ":storage"

// PlaceName is the file with a data folder's [StorageInfo.Place]. It is absent if that is empty.
const PlaceName = ".weft.wal-place"

// ErrMissing means that a storage lacks changes, and that the log which has them is not to be found.
var ErrMissing = errors.New("the write-ahead log that the rooms were written with is missing")

// Last returns the log of the storage's last node. That is info.Segments, which may be nil, unless the node had a folder
// of its own choice, and that folder names this very storage: a copy must not touch the log of its original.
func (info StorageInfo) Last(ctx context.Context) Segments {
	if info.Place == "" || info.Place == InStorage {
		return info.Segments
	}
	if own, ok := info.Segments.(*Folder); ok {
		if text, _ := own.Read(ctx, marker); text != nil { // a backup has put it there, or release 0.5 has used it since
			return own
		}
	}
	if owner, _ := readRegular(filepath.Join(info.Place, lockName)); string(owner) == ownerText(info) {
		return NewFolder(info.Place)
	}
	return info.Segments
}

// AsLogged returns the information about a data folder under the path by which its last log knows it, if that path leads to the
// same folder, as through a symbolic link.
func (info StorageInfo) AsLogged() StorageInfo {
	if info.Place == "" || info.Place == InStorage {
		return info
	}
	owner, _ := readRegular(filepath.Join(info.Place, lockName)) // an unreadable file names no folder
	id, location, _ := strings.Cut(string(owner), " ")
	if filepath.IsAbs(location) && NewFolder(location).Is(NewFolder(info.Location)) {
		info.ID = id
		info.Location = location
	}
	return info
}

// CheckLast returns [ErrMissing] if the last node has not stopped cleanly, and its log is neither at [StorageInfo.Last] nor in
// the folder next, which the caller is about to open. next may be nil.
func (info StorageInfo) CheckLast(ctx context.Context, next *Folder) error {
	if info.Place == "" || !info.Unsettled {
		return nil
	}
	where := fmt.Sprintf("the folder %q", info.Place)
	found := false
	if info.Place == InStorage {
		where = "the storage itself, in the folder " + FolderName + " or the table weft_wal"
		found = wasUsed(ctx, info.Segments)
	} else {
		named := NewFolder(info.Place)
		isNext := next != nil && named.Is(next)
		found = named.Is(info.Last(ctx)) || (isNext && wasUsed(ctx, next))
	}
	if own, ok := info.Segments.(*Folder); ok && !found { // a backup may have put the log there
		text, _ := own.Read(ctx, marker)
		found = text != nil
	}
	if next != nil && !found {
		moved, _ := next.log.List()
		found = len(moved) > 0
	}
	if found {
		return nil
	}
	return fmt.Errorf("%w, so they may lack their latest changes: it was in %s", ErrMissing, where)
}

// wasUsed reports whether a log may ever have been opened in a place, which may be nil.
func wasUsed(ctx context.Context, s Segments) bool {
	if s == nil {
		return false
	}
	if f, ok := s.(*Folder); ok {
		if _, err := os.Lstat(filepath.Join(f.dir, lockName)); err == nil {
			return true
		}
	}
	numbers, err := s.List(ctx)
	return err != nil || len(numbers) > 0
}

// Unused returns the logs of a storage that may have changes or erased rooms, although the caller keeps its log at
// another place, or nowhere. It leaves out a folder elsewhere that another process has locked.
func (info StorageInfo) Unused(ctx context.Context, place string) (list []StorageInfo) {
	if place != InStorage && info.Segments != nil {
		list = append(list, info)
	}
	last, ok := info.Last(ctx).(*Folder)
	if !ok || last.dir != info.Place {
		return list
	}
	isContinued := last.Is(NewFolder(place))
	isStoragesOwn := last.Is(info.Segments)
	if !isContinued && !isStoragesOwn && !isLocked(filepath.Join(last.dir, lockName)) {
		info.Segments = last
		list = append(list, info)
	}
	return list
}

// Report tells the operator if a node that is about to keep its log at a place lacks or leaves the last node's log.
func (info StorageInfo) Report(ctx context.Context, place string, log *slog.Logger) {
	if info.Bare {
		log.Info("the data folder has rooms but no write-ahead log, which is normal for the published server's folder or an export; " +
			"a copy of a running Weft's folder needs the hidden " + FolderName + " for its last changes: see docs/backup.md#copies-of-a-data-folder")
	}
	var next *Folder
	if place != "" && place != InStorage {
		next = NewFolder(place)
	}
	if err := info.CheckLast(ctx, next); err != nil {
		log.Error("the last node did not stop cleanly, and its write-ahead log is missing; "+
			"if you still have that log, stop this node before the rooms are edited, and start it with the log", "error", err)
		return
	}
	if info.Place == "" || info.Place == place {
		return
	}
	level := slog.LevelInfo
	if info.Unsettled {
		level = slog.LevelWarn
	}
	log.Log(ctx, level, "the rooms were written with a write-ahead log that this process does not continue; any unsaved changes in it are saved", "name", info.Place)
}

// Record notes a log's place in the storage. A node works without that note, and must start on a full disk.
func (info StorageInfo) Record(ctx context.Context, place string, log *slog.Logger) {
	if info.SetPlace == nil || info.Place == place {
		return
	}
	if err := info.SetPlace(ctx, place); err != nil {
		log.Warn("the storage cannot record where the write-ahead log is, so commands may not find it", "error", err)
	}
}
