package commands

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/internal/assembly/revoke"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/room/roomhttp"
	"github.com/weftsync/weft/store"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// fails runs a command that must exit with 1, and returns what it prints.
func fails(t *testing.T, args ...string) string {
	t.Helper()
	return exits(t, cli.ExitFailed, args...)
}

// site is a server for a test to back up or to import to.
type site struct {
	*room.Manager
	revoked *revoke.List
	url     string
}

func newSite(t *testing.T, change ...func(*roomhttp.Config)) *site {
	t.Helper()
	s := &site{revoked: revoke.New(nil)}
	s.Manager, s.url = serveRooms(t, append(change, func(c *roomhttp.Config) { c.Revocations = s.revoked })...)
	return s
}

func (s *site) write(t *testing.T, id, content string) {
	t.Helper()
	if _, err := s.Create(t.Context(), id, nil); !errors.Is(err, room.ErrExists) {
		must(t, err)
	}
	_, err := s.Write(t.Context(), id, room.Write{Patches: []byte(`[{"n/Note":{"_exists":true,"text":"` + content + `"}}]`)})
	must(t, err)
}

// filledSite has one of everything that a backup carries.
func filledSite(t *testing.T, change ...func(*roomhttp.Config)) *site {
	t.Helper()
	s, ctx := newSite(t, change...), t.Context()
	s.write(t, "team/kept", "kept")
	s.write(t, "gone", "secret")
	_, err := s.Create(ctx, "empty", nil)
	must(t, err, s.Ban(ctx, "team/kept", "troll", time.Hour, "spam"), s.Ban(ctx, "gone", "troll", time.Hour, "spam"),
		s.Ban(ctx, "unborn", "troll", time.Hour, "spam"), s.Delete(ctx, "gone", 3*time.Hour), s.revoked.Set(ctx, "subject:a:b", time.Now().Add(2*time.Hour)))
	return s
}

// servesFilledSite opens a folder as a server does, and checks it for what filledSite has.
func servesFilledSite(t *testing.T, dir string) {
	t.Helper()
	ctx := t.Context()
	files, err := store.NewFile(dir)
	must(t, err)
	rooms := room.NewManager(room.Config{Storage: files})
	defer func() { must(t, rooms.CloseAll(context.Background(), protocol.CloseNormal), files.Close()) }()
	hoursTo := func(at time.Time) int { return int(time.Until(at).Round(time.Hour).Hours()) }

	list, _, err := rooms.List(ctx, room.ListOptions{})
	if err != nil || len(list) != 2 || list[0].ID != "empty" || list[1].ID != "team/kept" || list[1].Keys != 1 {
		t.Errorf("rooms: %+v, %v", list, err)
	}
	gone, err := rooms.Export(ctx, "gone")
	must(t, err)
	if got := text(t, gone); hoursTo(meta.FromClock(gone.ClosedUntil())) != 3 || !strings.Contains(got, `"n/Note":{"_exists":false}`) || strings.Contains(got, "secret") {
		t.Errorf("the deleted room: %s", got)
	}
	for _, id := range []string{"team/kept", "gone", "unborn"} {
		if b, err := rooms.Bans(ctx, id); err != nil || len(b) != 1 || b[0].Client != "troll" || b[0].Reason != "spam" || hoursTo(meta.FromClock(b[0].Until)) != 1 {
			t.Errorf("bans of %s: %+v, %v", id, b, err)
		}
	}
	if all, err := revoke.New(files).All(ctx); err != nil || len(all) != 1 || hoursTo(all["subject:a:b"]) != 2 {
		t.Errorf("revocations: %v, %v", all, err)
	}
}

func TestExportThenImportGivesTheSameServer(t *testing.T) {
	t.Parallel()
	const exported = "rooms: 3 exported, 1 deleted; revocations: 1 exported\n"
	backup := t.TempDir()
	succeeds(t, exported, "export", "--dir", backup, "--api-url", filledSite(t).url)
	for name, where := range places {
		t.Run(name, func(t *testing.T) {
			at, again := where(t), t.TempDir()
			imports := slices.Concat([]string{"import", backup, "--verify"}, at)
			succeeds(t, "created   empty\ndeleted   gone\ncreated   team/kept\nrestored  unborn\n"+
				"nothing was changed; expected result: 2 created, 1 restored, 1 deleted; revocations: 1 created\n", append(imports, "--dry-run")...)
			succeeds(t, "rooms: 2 created, 1 restored, 1 deleted; revocations: 1 created\n", imports...)
			succeeds(t, "rooms: 4 unchanged\n", append(imports, "--resume")...)
			succeeds(t, exported, append([]string{"export", "--dir", again}, at...)...)
			servesFilledSite(t, again)
		})
	}
	servesFilledSite(t, backup)
}

func TestSecondExportFollowsTheServer(t *testing.T) {
	s, backup, ctx := filledSite(t), t.TempDir(), t.Context()
	export := []string{"export", "--dir", backup, "--api-url", s.url}
	succeeds(t, "rooms: 3 exported, 1 deleted; revocations: 1 exported\n", export...)
	must(t, s.Delete(ctx, "team/kept", time.Hour), s.revoked.Set(ctx, "subject:a:b", time.Time{}))
	succeeds(t, "room team/kept was deleted; its last export is kept in "+filepath.Join(backup, ".weft.deleted", "team%2Fkept.json")+
		", for weft restore --file\nrooms: 2 exported, 2 deleted\n", export...)
	succeeds(t, "rooms: 2 exported, 2 deleted\n", export...)
	succeeds(t, "rooms: 1 created, 1 restored, 2 deleted\n", "import", backup, "--api-url", newSite(t).url, "--verify")
	contains(t, fails(t, "restore", "r", "--file", filepath.Join(backup, "gone.json"), "--api-url", s.url), "its room was deleted")

	// A server that has lost its rooms does not erase their backup.
	s.write(t, "new", "new")
	succeeds(t, "rooms: 1 exported\n", append(export, "new")...)
	contains(t, fails(t, "export", "--dir", backup, "--api-url", newSite(t).url), `also holds the room "new"`)
	if documents(t, backup)["new"] == nil {
		t.Error("its file is gone")
	}

	// Reading that file has not marked the folder as holding the rooms' latest state.
	fails(t, "export", "--dir", backup, "--api-url", filledSite(t).url)
	files, err := store.NewFile(backup)
	must(t, err)
	kept, err := files.Load(ctx, "team/kept")
	must(t, err, files.Close())
	if gaps := kept.Forgotten(); len(gaps) == 0 || gaps[len(gaps)-1].After != kept.Timestamp() {
		t.Errorf("a room served from the export would reuse timestamps: %s", text(t, kept))
	}
}

func TestResumeRestoresWhatWasNotReached(t *testing.T) {
	s, backup := newSite(t), t.TempDir()
	s.write(t, "a", "good")
	s.write(t, "b", "good")
	succeeds(t, "rooms: 2 exported\n", "export", "--dir", backup, "--api-url", s.url)
	s.write(t, "b", "ruined")
	resume := []string{"import", backup, "--api-url", s.url, "--resume"}
	succeeds(t, "rooms: 2 unchanged\n", resume...)
	contains(t, fails(t, append(resume, "--verify")...), `"b": its document differs from its file`)
	restore := []string{"restore", "b", "--file", filepath.Join(backup, "b.json"), "--api-url", s.url}
	succeeds(t, "nothing was changed; room b would be restored; shapes: 0 created, 1 changed, 0 deleted; components: 0 created, 1 changed, 0 deleted\n", append(restore, "--dry-run")...)
	succeeds(t, "rooms: 1 restored, 1 unchanged\n", append(resume, "--if-exists", "restore", "--verify")...)
	got, err := s.Document(t.Context(), "b")
	must(t, err)
	contains(t, text(t, got), `"text":"good"`)
}

func TestImportOfADeletionOverARoom(t *testing.T) {
	backup, s := t.TempDir(), newSite(t)
	succeeds(t, "rooms: 1 deleted\n", "export", "gone", "--dir", backup, "--api-url", filledSite(t).url)
	imports := []string{"import", backup, "--api-url", s.url, "--verify"}

	// An interrupted import has created the room from its tombstones.
	content, err := os.ReadFile(filepath.Join(backup, "gone.json"))
	must(t, err)
	tombstones, err := room.ParseSnapshot(content)
	must(t, err)
	_, err = s.Create(t.Context(), "gone", tombstones)
	must(t, err)
	succeeds(t, "rooms: 1 deleted\n", append(imports, "--resume")...)

	s.write(t, "gone", "a new life")
	contains(t, fails(t, append(imports, "--resume")...), "already exists")
	succeeds(t, "rooms: 1 skipped\n", append(imports, "--if-exists", "skip")...)
	succeeds(t, "rooms: 1 deleted\n", append(imports, "--if-exists", "restore")...)
	if _, err := s.Info(t.Context(), "gone"); !errors.Is(err, room.ErrNoRoom) {
		t.Errorf("got %v", err)
	}
}

func TestOmissionsAreReported(t *testing.T) {
	dir := t.TempDir()
	writeRoom(t, dir, "good", "1")
	writeRoom(t, dir, ".git/inside", "1")
	must(t, os.WriteFile(filepath.Join(dir, "cut.json"), []byte(`{"timestamp":`), 0o600), os.WriteFile(filepath.Join(dir, "notes.txt"), nil, 0o600))
	linked := filepath.Join(t.TempDir(), "linked")
	if errors.Join(os.Symlink("good.json", filepath.Join(dir, "link.json")), os.Symlink(dir, linked)) != nil {
		t.Skip("this system makes no links")
	}
	unread := []string{`room "cut"`, `"link.json" is left out`}
	all := append([]string{`"notes.txt" is left out`, `".git" is left out`}, unread...)
	contains(t, fails(t, "import", linked, "--data-dir", t.TempDir()), append(all, "rooms: 1 created, 1 failed")...)

	s := weft.Start(t, clitest.WithSecret, "--data-dir", dir)
	contains(t, fails(t, "export", "--dir", t.TempDir(), "--api-url", "http://"+s.Admin), append(unread, "rooms: 1 exported, 1 failed")...)
	s.End(t)
	contains(t, fails(t, "export", "--dir", t.TempDir(), "--data-dir", dir, "--json"), append(all, `"errors": [`)...)
}

// reader may read rooms and nothing else.
type reader struct{}

func (reader) Authenticate(*http.Request) (roomhttp.Caller, error) { return reader{}, nil }
func (reader) ID() string                                          { return "reader" }
func (reader) May(scope, _ string) bool                            { return scope == roomhttp.RoomsRead }

func TestExportWithAKeyThatOnlyReadsRooms(t *testing.T) {
	reads := func(c *roomhttp.Config) { c.Access = reader{} }
	plain, backup := newSite(t, reads), t.TempDir()
	plain.write(t, "r", "x")
	succeeds(t, "rooms: 1 exported\n", "export", "--dir", t.TempDir(), "--api-url", plain.url)
	contains(t, fails(t, "export", "--dir", backup, "--api-url", filledSite(t, reads).url),
		`"team/kept": its bans are left out`, `"unborn": the API key needs the scope sessions`, "revocations are left out: the API key needs the scope admin")
	if documents(t, backup)["team/kept"] == nil {
		t.Error("the document is left out, too")
	}
}
