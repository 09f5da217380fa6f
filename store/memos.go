package store

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"strconv"
	"sync"
)

// memosName is the file that holds a folder's memos.
const memosName = ".weft.memos"

// memos are small named strings.
type memos struct {
	mu      sync.Mutex
	all     map[string]string // nil until read; never modified in place
	changes int
}

// Memos returns the small named strings stored alongside the rooms, and their version. The map is
// nil if the version equals known.
func (f *File) Memos(ctx context.Context, known string) (all map[string]string, version string, err error) {
	if err := f.begin(ctx); err != nil {
		return nil, "", err
	}
	defer f.running.Done()
	f.beside.mu.Lock()
	defer f.beside.mu.Unlock()
	if err := f.readMemosLocked(ctx); err != nil {
		return nil, "", err
	}
	if version = strconv.Itoa(f.beside.changes); version == known {
		return nil, version, nil
	}
	return maps.Clone(f.beside.all), version, nil
}

func (f *File) readMemosLocked(ctx context.Context) error {
	if f.beside.all != nil {
		return nil
	}
	path := filepath.Join(f.dir, memosName)
	all := map[string]string{}
	text, err := f.disk.read(ctx, path)
	if err == nil {
		err = json.Unmarshal(text, &all)
	} else if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	if err != nil {
		return fmt.Errorf("%s cannot be read: %w", path, err)
	}
	f.beside.all = all
	return nil
}

// SetMemo stores a string alongside the rooms. Empty text removes the memo. On error nothing has
// changed, unless only the folder sync failed.
func (f *File) SetMemo(ctx context.Context, name, text string) error {
	if err := f.begin(ctx); err != nil {
		return err
	}
	defer f.running.Done()
	f.beside.mu.Lock()
	defer f.beside.mu.Unlock()
	if err := f.readMemosLocked(ctx); err != nil {
		return err
	}
	all := maps.Clone(f.beside.all)
	if all[name] = text; text == "" {
		delete(all, name)
	}
	content, err := json.Marshal(all)
	if err != nil {
		return err
	}
	path := filepath.Join(f.dir, memosName)
	if err := f.disk.replace(ctx, path, bytes.NewReader(content)); err != nil {
		return fmt.Errorf("%s is not saved: %w", path, err)
	}
	f.beside.all, f.beside.changes = all, f.beside.changes+1
	if err := f.disk.syncFolder(f.dir); err != nil && !notOffered(err) {
		return fmt.Errorf("%s is written, but might not survive a power failure: %w", path, err)
	}
	return nil
}
