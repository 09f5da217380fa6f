package commands

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/weftsync/weft/cmd/weft/internal/clitest"
)

func TestExportKeepsADeletedRoomUntilItIsErased(t *testing.T) {
	for name, id := range map[string]string{"plain": "board", "long": strings.Repeat("b", 250)} {
		t.Run(name, func(t *testing.T) {
			s, backup := weft.Start(t, nil, "--dev"), t.TempDir()
			export := func() string { return on(t, s, "export", "--dir", backup, "--json") }
			addPhoto(t, s, id)
			on(t, s, "delete", id, "--erase") // an earlier erasure does not count
			addPhoto(t, s, id)
			export()
			on(t, s, "delete", id)
			contains(t, export(), `"kept": "`)
			export()
			kept, err := filepath.Glob(filepath.Join(backup, ".weft.deleted", "*.json"))
			if len(kept) != 1 {
				t.Fatalf("kept %q, %v", kept, err)
			}

			other := weft.Start(t, nil, "--dev")
			if got := on(t, other, "import", backup, "--verify"); got != "rooms: 1 deleted\n" {
				t.Errorf("the import says %q", got)
			}
			on(t, other, "restore", id, "--file", kept[0])
			hasPhoto(t, other, id)

			on(t, s, "delete", id, "--erase")
			export()
			hasNoContent(t, backup)
		})
	}
}

func TestExportKeepsEachDeletionOfARoom(t *testing.T) {
	s, backup := weft.Start(t, nil, "--dev"), t.TempDir()
	exportAndDelete := func() string {
		on(t, s, "export", "--dir", backup)
		on(t, s, "delete", "board")
		return on(t, s, "export", "--dir", backup)
	}
	addPhoto(t, s, "board")
	exportAndDelete()
	answers(t, 201, "PUT", "http://"+s.Admin+"/v1/rooms/board", `{"timestamp":0,"state":{"stray/Note":{"_exists":true}}}`)
	contains(t, exportAndDelete(), filepath.Join(".weft.deleted", "2", "board.json"))
	on(t, s, "restore", "board", "--file", filepath.Join(backup, ".weft.deleted", "board.json"))
	hasPhoto(t, s, "board")

	third := filepath.Join(backup, ".weft.deleted", "3", "board.json")
	contains(t, exportAndDelete(), third)
	on(t, s, "restore", "board", "--file", third)
	hasPhoto(t, s, "board")

	on(t, s, "delete", "board", "--erase")
	on(t, s, "export", "--dir", backup)
	hasNoContent(t, backup)
	if left, _ := filepath.Glob(filepath.Join(backup, ".weft.deleted", "*", "*.json")); len(left) > 0 {
		t.Errorf("the folder still has %q", left)
	}
}

func hasNoContent(t *testing.T, dir string) {
	t.Helper()
	photoIsIn(t, dir, false)
	if left := filesText(dir, "*.json") + filesText(dir, ".weft.deleted/*"); strings.Contains(left, "photo-1") {
		t.Errorf("the folder still has %s", left)
	}
}

func TestExportKeepsARoomThatWasDeletedAndCreatedAgain(t *testing.T) {
	s, backup := weft.Start(t, nil, "--dev"), t.TempDir()
	addPhoto(t, s, "board")
	on(t, s, "export", "--dir", backup)
	on(t, s, "delete", "board")
	answers(t, 201, "PUT", "http://"+s.Admin+"/v1/rooms/board", `{"timestamp":0,"state":{}}`)
	contains(t, on(t, s, "export", "--dir", backup), "room board was deleted")

	// The empty room does not replace the copy, and a restore is no deletion.
	on(t, s, "delete", "board")
	on(t, s, "export", "--dir", backup)
	on(t, s, "restore", "board", "--file", filepath.Join(backup, ".weft.deleted", "board.json"))
	hasPhoto(t, s, "board")
	on(t, s, "export", "--dir", backup)
	on(t, s, "restore", "board", "--file", clitest.WriteFile(t, `{"timestamp":1,"state":{"e/asset":{"_exists":true}}}`))
	if got := on(t, s, "export", "--dir", backup); strings.Contains(got, "deleted") {
		t.Errorf("the export says %q", got)
	}

	// A server that serves the export erases the copy, too.
	on(t, weft.Launch(t, nil, "--dev", "--data-dir", backup).Ready(t), "delete", "board", "--erase")
	hasNoContent(t, backup)
}
