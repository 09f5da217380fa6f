package store

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// The first release left an empty lock file, and did not write long ids into their files.
func TestFolderOfTheFirstRelease(t *testing.T) {
	dir := t.TempDir()
	long := strings.Repeat("ü:", 100)
	repeated, mentioned, unknown := "team/"+long, long+"/plan", long+"/secret"
	put(t, dir, lockName, "")
	for _, id := range []string{"team/plan", "team%2Fplan", repeated, unknown} {
		put(t, dir, fileName(id), text(7))
	}
	put(t, dir, fileName(mentioned), `{"timestamp":7,"state":{"a/b":{"_exists":true,"v":["see `+mentioned+`s"]}}}`)
	known := []string{"team%2Fplan", "team/plan", repeated, mentioned}

	folder, err := OpenFolder(dir)
	if err != nil {
		t.Fatal(err)
	}
	if got := folder.Rooms(); !slices.Equal(got, slices.Sorted(slices.Values(append(known, fileName(unknown))))) {
		t.Errorf("the rooms are %q", got)
	}
	if _, err := folder.Load(t.Context(), fileName(unknown)); err == nil {
		t.Error("a room whose id is unknown is passed over")
	}
	if s, err := folder.Load(t.Context(), unknown); s == nil || err != nil {
		t.Errorf("by its id: %v, %v", s, err)
	}
	if err := folder.Close(); err != nil {
		t.Fatal(err)
	}

	f := newFile(t, dir)
	if got := slices.Sorted(maps.Keys(listed(t, f, ""))); !slices.Equal(got, known) {
		t.Errorf("listed %q", got)
	}
	if notes := f.Notes(); len(notes) != 1 || !strings.Contains(notes[0], fileName(unknown)) {
		t.Errorf("notes = %q", notes)
	}
	wantLoaded(t, f, unknown, 7)
	if listed(t, f, "")[unknown].IsZero() {
		t.Error("a room that was opened is not listed")
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	wantRooms(t, dir, append(known, unknown))
}
