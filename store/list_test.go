package store

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/engine"
)

func listed(t *testing.T, f *File, prefix string) map[string]time.Time {
	t.Helper()
	rooms, err := f.ListRooms(t.Context(), prefix, "", 1000)
	if err != nil {
		t.Fatal(err)
	}
	changed := map[string]time.Time{}
	for _, r := range rooms {
		changed[r.ID] = r.Changed
	}
	if len(changed) != len(rooms) {
		t.Errorf("a room is listed twice: %v", rooms)
	}
	return changed
}

// Files added from outside are listed, including those with the published server's names.
func TestFileListsExistingFiles(t *testing.T) {
	dir := t.TempDir()
	long := strings.Repeat("long/", 100) + "er"
	at := time.Date(2024, 5, 6, 7, 8, 9, 0, time.UTC)
	for name, content := range map[string]string{
		"plain.json": text(1), ".hidden.json": text(1), "a:b.json": text(1), "50% off.json": text(1),
		"notes.txt": "", ".weft.renamed": "", fileName(long): text(1), // as saved by an earlier version
	} {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, at, at); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Mkdir(filepath.Join(dir, "folder.json"), 0o700); err != nil {
		t.Fatal(err)
	}
	f := newFile(t, dir)
	got := listed(t, f, "")
	for _, id := range []string{"plain", ".hidden", "a:b", "50% off"} {
		if !got[id].Equal(at) {
			t.Errorf("%q was changed %s, not %s", id, got[id], at)
		}
	}
	if len(got) != 4 {
		t.Errorf("listed %v", got)
	}
	s, err := f.Load(t.Context(), "plain")
	if err != nil {
		t.Fatal(err)
	}
	if info, _ := engine.StoredInfo(s, nil); info.LastChange == nil || !info.LastChange.Equal(at) {
		t.Errorf("the room says that it was changed %v", info.LastChange)
	}

	save(t, f, ".hidden", 2) // has two files from now on
	save(t, f, long, 2)
	if got := listed(t, f, ""); len(got) != 5 || got[long].IsZero() {
		t.Errorf("listed %v", got)
	}
	written, err := os.ReadFile(filepath.Join(dir, fileName(long)))
	if err != nil || !json.Valid(written) {
		t.Errorf("%.300s is not JSON: %v", written, err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	if got := listed(t, newFile(t, dir), "long/"); len(got) != 1 || got[long].IsZero() {
		t.Errorf("listed %v", got)
	}
}
