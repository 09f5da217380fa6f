package store

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"time"
)

// usage is the content of the lock file.
type usage struct {
	// Open is set while a File uses the folder, and stays set if changes were left unsaved.
	Open bool `json:"open"`
	// Crashed is when a process last found that its predecessor had not closed the folder. Zero
	// means never. Only earlier versions compare it with anything.
	Crashed time.Time `json:"crashed,omitzero"`
	// Clock is the highest [meta.Clock] value from which a room was told to resume.
	Clock int64 `json:"clock,omitzero"`
	// Seal is the checksum that validates the file writtenName; see File.saveChecksums.
	Seal uint64 `json:"seal,omitzero"`
}

// usageSize is the length of the lock file. It is overwritten in place and fits in a disk sector,
// so that a crash leaves the old content or the new.
const usageSize = 256

// readUsage reads the lock file. If it cannot be parsed, a process died while writing it.
func readUsage(file *os.File) (u usage, err error) {
	text, err := io.ReadAll(io.NewSectionReader(file, 0, usageSize))
	if err != nil || len(text) == 0 {
		return u, err
	}
	if json.Unmarshal(text, &u) != nil {
		u = usage{Open: true}
	}
	return u, nil
}

// write writes the lock file, without waiting for the disk.
func (u usage) write(file *os.File) error {
	text, err := json.Marshal(u)
	if err != nil {
		return err
	}
	_, err = file.WriteAt(append(text, bytes.Repeat([]byte(" "), usageSize-len(text))...), 0)
	return err
}

// inherited returns the usage for the next process, which starts at now.
func (u usage) inherited(now time.Time) usage {
	if u.Open {
		u.Crashed = now
	}
	u.Open, u.Seal, u.Clock = true, 0, resumeAfter(u.Clock, now)
	return u
}

// syncUsage writes the lock file, and makes sure that it survives a power failure. No load or save
// is running.
func (f *File) syncUsage() error {
	err := f.usage.write(f.lock)
	if err == nil {
		err = f.lock.Sync()
	}
	if err != nil && !isUnsupported(err) {
		return fmt.Errorf("%s cannot be written: %w", f.lock.Name(), err)
	}
	return nil
}

// crashed reports whether any process has left the folder unclosed.
func (f *File) crashed() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return !f.usage.Crashed.IsZero()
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
	f.usage.Open = f.lost || len(f.unsaved) > 0
	f.mu.Unlock()
	if !f.usage.Open {
		f.usage.Seal = f.saveChecksums()
	}
	return f.syncUsage()
}

// noteSaved records whether a room's last save failed.
func (f *File) noteSaved(id string, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err == nil {
		f.saved = true
		delete(f.unsaved, id)
		return
	}
	if f.unsaved == nil {
		f.unsaved = map[string]bool{}
	}
	f.unsaved[id] = true
}
