package osfile

import (
	"os"
	"path/filepath"
	"sync"
	"testing"
)

func write(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func open(t *testing.T, path string) *os.File {
	t.Helper()
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = file.Close() })
	return file
}

func TestLockHasOneHolder(t *testing.T) {
	path := write(t, filepath.Join(t.TempDir(), "lock"), "text")
	first, second := open(t, path), open(t, path)
	try := func(file *os.File, want bool) {
		t.Helper()
		if got, err := TryLock(file); got != want || err != nil {
			t.Fatalf("got %v, %v; want %v", got, err, want)
		}
	}
	try(first, true)
	try(second, false)
	if text, err := os.ReadFile(path); string(text) != "text" {
		t.Errorf("the locked file reads as %q, %v", text, err)
	}
	_ = first.Close()
	try(second, true)
}

func TestRenameOutlastsAReader(t *testing.T) {
	dir := t.TempDir()
	path := write(t, filepath.Join(dir, "file"), "old")
	for range 20 {
		temp, reader := write(t, filepath.Join(dir, "temp"), "new"), open(t, path)
		var renaming sync.WaitGroup
		renaming.Go(func() {
			if err := Rename(temp, path); err != nil {
				t.Error(err)
			}
		})
		if err := SyncFolder(os.Open, dir); err != nil {
			t.Error(err)
		}
		write(t, filepath.Join(dir, "other"), "meanwhile")
		_ = reader.Close()
		renaming.Wait()
	}
	if text, err := os.ReadFile(path); string(text) != "new" {
		t.Errorf("got %q, %v", text, err)
	}
}
