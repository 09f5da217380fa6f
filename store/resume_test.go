package store

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/storage/osfile"
	"github.com/weftsync/weft/room"
)

// crash leaves the folder as a dying process would.
func crash(t *testing.T, f *File) {
	t.Helper()
	if err := f.lock.Close(); err != nil {
		t.Fatal(err)
	}
	f.closed = true // the test's cleanup closes it
}

func at(t *testing.T, timestamp string) *room.Snapshot {
	t.Helper()
	s, err := room.ParseSnapshot([]byte(`{"timestamp":` + timestamp + `}`))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// process simulates a process that uses a folder, with a clock that is off by some amount.
type process struct {
	*File
	t *testing.T
}

func startProcess(t *testing.T, dir string, off time.Duration) process {
	t.Helper()
	f := &File{dir: dir, disk: osDisk}
	f.disk.now = func() time.Time { return time.Now().Add(off) }
	if err := f.open(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	return process{f, t}
}

// edit loads a room and returns the timestamp of its next change.
func (l process) edit(id string, saved bool) int64 {
	l.t.Helper()
	s, err := l.Load(l.t.Context(), id)
	if err != nil {
		l.t.Fatal(err)
	}
	next := int64(1)
	if s != nil {
		next = max(s.Timestamp()+1, highestTimestamp(s))
	}
	if saved {
		l.save(id, next)
	}
	return next
}

func (l process) save(id string, timestamp int64) {
	l.t.Helper()
	if err := l.Save(l.t.Context(), id, at(l.t, strconv.FormatInt(timestamp, 10))); err != nil {
		l.t.Fatal(err)
	}
}

func (l process) end() {
	l.t.Helper()
	if err := l.Close(); err != nil {
		l.t.Fatal(err)
	}
}

func copyOf(t *testing.T, dir string) string {
	t.Helper()
	to := t.TempDir()
	if err := os.CopyFS(to, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	return to
}

// Runs end in crashes, clean stops and copies, while the clock and the files' times jump about.
func TestNoTimestampIsIssuedTwice(t *testing.T) {
	for seed := range uint64(8) {
		random := rand.New(rand.NewPCG(seed, 0))
		hours := func() time.Duration { return time.Duration(random.IntN(7)-3) * time.Hour }
		dir := t.TempDir()
		ahead := meta.Clock(time.Now().Add(1000 * time.Hour))
		put(t, dir, "ahead.json", `{"timestamp":`+strconv.FormatInt(ahead, 10)+`}`)
		issued := map[string]int64{"ahead": ahead}
		for run := range 12 {
			l, crashes := startProcess(t, dir, hours()), random.IntN(3) > 0
			for _, id := range []string{"a", "b", "c", "ahead"} {
				if random.IntN(2) == 0 {
					continue
				}
				next := l.edit(id, !crashes || random.IntN(2) == 0)
				if next <= issued[id] || (id != "ahead" && next >= ahead) {
					t.Fatalf("seed %d, run %d: room %s issues %d after %d", seed, run, id, next, issued[id])
				}
				issued[id] = next
				then := time.Now().Add(hours())
				if err := os.Chtimes(l.path(id), then, then); err != nil && !errors.Is(err, os.ErrNotExist) {
					t.Fatal(err)
				}
			}
			if crashes {
				dir = copyOf(t, dir)
			}
			l.end()
		}
	}
}

func TestRoomFromABackupResumesFromTheClock(t *testing.T) {
	dir := t.TempDir()
	l := startProcess(t, dir, 0)
	for want := range int64(3) {
		if got := l.edit("r", true); got != want+1 {
			t.Fatalf("change %d of a new room has timestamp %d", want+1, got)
		}
	}
	l.end()
	backup := copyOf(t, dir)
	dir = t.TempDir()
	export := startProcess(t, dir, 0)
	export.save("r", 3)
	export.end()
	l = startProcess(t, dir, time.Second)
	issued := l.edit("r", true)
	if issued < meta.Clock(time.Now().Add(-time.Hour)) {
		t.Errorf("an exported room goes on with %d", issued)
	}
	if got := l.edit("r", false); got != issued+1 {
		t.Errorf("a room that was only unloaded goes from %d to %d", issued, got)
	}
	if got := l.edit("new", false); got != 1 {
		t.Errorf("a new room begins at %d", got)
	}
	if got := startProcess(t, backup, 2*time.Second).edit("r", false); got <= issued {
		t.Errorf("the restored folder issues %d after %d", got, issued)
	}

	l.disk.now = func() time.Time { return time.Now().Add(-time.Hour) }
	put(t, dir, "r.json", `{"timestamp":3}`)
	restored := l.edit("r", true)
	if restored <= issued {
		t.Errorf("the restored file issues %d after %d", restored, issued)
	}
	if err := os.Remove(l.path("r")); err != nil {
		t.Fatal(err)
	}
	if got := l.edit("r", false); got <= restored {
		t.Errorf("without its file the room issues %d after %d", got, restored)
	}
}

// Timestamps go on as with the published server, but only in the folder as it was closed.
func TestCleanStopKeepsTimestamps(t *testing.T) {
	if osfile.Identity(t.TempDir()) == nil {
		t.Skip("this system cannot tell a folder from its copy")
	}
	for name, restored := range map[string][]string{
		"nothing": nil, "room": {"r.json"}, "all but the lock": {"r.json", writtenName}, "all": {"r.json", writtenName, lockName},
	} {
		dir := t.TempDir()
		var backup string
		for run, id := range []string{"r", "other", "r"} {
			startProcess(t, dir, 0).end()
			l := startProcess(t, dir, 0)
			if got, want := l.edit(id, true), int64(1+run/2); got != want {
				t.Fatalf("run %d issues %d, not %d", run, got, want)
			}
			if l.end(); run == 0 {
				backup = copyOf(t, dir)
			}
		}
		files := os.DirFS(backup)
		for _, name := range restored {
			content, err := fs.ReadFile(files, name)
			if err != nil {
				t.Fatal(err)
			}
			put(t, dir, name, string(content))
		}
		if got := startProcess(t, dir, 0).edit("r", false); got < 3 || (got == 3) != (restored == nil) {
			t.Errorf("%s restored in place: the room issues %d after 2", name, got)
		}
	}
}

// A folder in which a room was not saved is left as after a crash.
func TestCloseWithUnsavedRoom(t *testing.T) {
	for _, again := range []bool{false, true} {
		dir := t.TempDir()
		l := startProcess(t, dir, 0)
		l.disk.rename = func(string, string) error { return errors.New("not now") }
		if l.Save(t.Context(), "r", at(t, "4")) == nil {
			t.Fatal("it is saved")
		}
		if l.disk.rename = os.Rename; again {
			l.save("r", 4)
		}
		l.end()
		if newFile(t, dir).crashed() == again {
			t.Errorf("saved again: %v, but the next process thinks otherwise", again)
		}
	}
}

func TestCloseWithUnsavedChanges(t *testing.T) {
	dir := t.TempDir()
	f := newFile(t, dir)
	f.NotAllSaved()
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	if f = newFile(t, dir); !f.crashed() {
		t.Error("the folder is considered cleanly closed")
	}
}

// A partly written lock file indicates a crash.
func TestCorruptLockFile(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, lockName), []byte(`{"open`), 0o600); err != nil {
		t.Fatal(err)
	}
	if f := newFile(t, dir); !f.crashed() {
		t.Error("the folder is considered cleanly closed")
	}
}

// After a crash, a room without a file may have lost changes too: there is no way to know whether
// it existed.
func TestCrashMarksMissingRoomsAsPossiblyLost(t *testing.T) {
	dir := t.TempDir()
	f := newFile(t, dir)
	if s, err := f.Load(t.Context(), "r"); s != nil || err != nil {
		t.Errorf("in a new folder there is %v, %v", s, err)
	}
	crash(t, f)
	f = newFile(t, dir)
	s, err := f.Load(t.Context(), "r")
	if err != nil || s == nil || s.Len() != 0 || s.Timestamp() != 0 || len(s.Forgotten()) != 1 || s.Forgotten()[0].After != 0 {
		t.Fatalf("%+v, %v", s, err)
	}
	if list, err := f.ListRooms(t.Context(), "", "", 10); err != nil || len(list) != 0 {
		t.Errorf("there are %v, %v", list, err)
	}
	if err := f.Save(t.Context(), "r", at(t, "3")); err != nil {
		t.Fatal(err)
	}
	if s, err := f.Load(t.Context(), "r"); err != nil || len(s.Forgotten()) != 0 {
		t.Errorf("once it is saved: %+v, %v", s, err)
	}
}
