package store_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/store"
)

func TestEraseLeavesNoOlderFile(t *testing.T) {
	dir := t.TempDir()
	files, err := store.NewFile(dir)
	if err != nil {
		t.Fatal(err)
	}
	m := room.NewManager(room.Config{Storage: files})
	defer func() {
		if err := errors.Join(m.CloseAll(t.Context(), protocol.CloseNormal), files.Close()); err != nil {
			t.Error(err)
		}
	}()
	// This is the published server's name for the room's file.
	if err := os.WriteFile(filepath.Join(dir, ".a.json"), []byte(`{"timestamp":1,"state":{"k":{"x":"secret"}}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := m.Erase(t.Context(), ".a", 0, room.Guard{}); err != nil {
		t.Fatal(err)
	}
	paths, _ := filepath.Glob(filepath.Join(dir, "*.json"))
	if len(paths) != 1 {
		t.Fatalf("files %q", paths)
	}
	if text, err := os.ReadFile(paths[0]); err != nil || strings.Contains(string(text), "secret") {
		t.Errorf("%s, %v", text, err)
	}
}
