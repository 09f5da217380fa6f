package store

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/weftsync/weft/room"
)

// A process that exits without closing its File may have sent clients changes that it never saved.
// The lock file therefore records whether the folder is in use, and when a crash was last detected.
// A room file written before that time may be older than what clients have seen; see
// [room.Forgotten].

// usage is the content of the lock file.
type usage struct {
	Open bool `json:"open"`
	// Crashed is when a process found that its predecessor had not closed the folder. Zero means
	// never.
	Crashed time.Time `json:"crashed,omitzero"`
}

// readUsage reads the lock file. If it cannot be parsed, a process died while writing it.
func readUsage(file *os.File) (u usage, err error) {
	const most = 4096
	text, err := io.ReadAll(io.NewSectionReader(file, 0, most))
	if err != nil || len(text) == 0 {
		return u, err
	}
	if json.Unmarshal(text, &u) != nil {
		u = usage{Open: true}
	}
	return u, nil
}

// writeUsage writes the lock file, and makes sure that it survives a power failure.
func writeUsage(file *os.File, u usage) error {
	text, err := json.Marshal(u)
	if err != nil {
		return err
	}
	if err := file.Truncate(0); err != nil {
		return err
	}
	if _, err := file.WriteAt(text, 0); err != nil {
		return err
	}
	return file.Sync()
}

// beginUse marks the folder as in use and detects whether the previous process left it that way.
func (f *File) beginUse() error {
	u, err := readUsage(f.lock)
	if err != nil {
		return fmt.Errorf("%s cannot be read: %w", f.lock.Name(), err)
	}
	if u.Open {
		u.Crashed = time.Now()
	}
	u.Open = true
	if err := writeUsage(f.lock, u); err != nil {
		return fmt.Errorf("%s cannot be written: %w", f.lock.Name(), err)
	}
	f.crashed = u.Crashed
	return nil
}

// NotAllSaved records that there are changes for which no save could even be attempted. Close then
// leaves the folder as a crash would.
func (f *File) NotAllSaved() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.lost = true
}

// endUse marks the folder as no longer in use, unless there are unsaved changes.
func (f *File) endUse() error {
	f.mu.Lock()
	lost := f.lost || len(f.unsaved) > 0
	f.mu.Unlock()
	if lost {
		return nil
	}
	if err := writeUsage(f.lock, usage{Crashed: f.crashed}); err != nil {
		return fmt.Errorf("%s cannot be written: %w", f.lock.Name(), err)
	}
	return nil
}

// lastSave returns when a room's file was written (zero if unknown) and whether that was before a
// crash, in which case the room may have lost changes. The same goes for a room without a file,
// which may have been lost before its first save. crashed is when the crash was detected, or zero
// if there was none.
func lastSave(path string, crashed time.Time) (at time.Time, forgetful bool) {
	info, err := os.Lstat(path)
	if err != nil {
		return time.Time{}, !crashed.IsZero()
	}
	return info.ModTime(), !info.ModTime().After(crashed)
}

// noteSaved records whether a room's last save failed.
func (f *File) noteSaved(id string, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err == nil {
		delete(f.unsaved, id)
		return
	}
	if f.unsaved == nil {
		f.unsaved = map[string]bool{}
	}
	f.unsaved[id] = true
}

// forget returns s marked to show that its room may have issued timestamps that s does not contain.
func forget(s *room.Snapshot) *room.Snapshot { return s.Forget(room.Clock(time.Now())) }
