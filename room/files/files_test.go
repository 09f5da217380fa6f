package files_test

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"go.uber.org/goleak"

	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/storage/filestore"
	"github.com/weftsync/weft/internal/testutil/hosttest"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/files"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const piece = filestore.PieceSize

// site is a single node whose tests use the room "r".
type site struct {
	*files.Service
	t       *testing.T
	rooms   *room.Manager
	archive *archive.Archive
	bucket  *archivetest.Memory
	onPut   func(key string, put func() error) error // for the objects of files
	onRead  func(op, key string)                     // likewise, before a get or a list
}

func serve(t *testing.T, rooms room.Config, c files.Config) *site {
	s := &site{t: t}
	s.start(rooms, c)
	return s
}

func (s *site) start(rooms room.Config, c files.Config) {
	s.rooms = room.NewManager(rooms)
	s.t.Cleanup(func() { is(s.t, s.rooms.CloseAll(context.Background(), protocol.CloseNormal), nil) })
	c.Host = s.rooms
	c.UploadBytesPerSecond = cmp.Or(c.UploadBytesPerSecond, 1<<30)
	var err error
	s.Service, err = files.New(c)
	is(s.t, err, nil)
}

// within gives the files a budget of their own.
func (s *site) within(b *budget.Budget) *site {
	var err error
	s.Service, err = files.New(files.Config{Host: hosttest.WithBudget(s.rooms, b), UploadBytesPerSecond: 1 << 30})
	is(s.t, err, nil)
	return s
}

func archived(t *testing.T, retention time.Duration, c files.Config) *site {
	s := &site{t: t, bucket: new(archivetest.Memory)}
	config := archive.Config{Retention: retention, Backend: archivetest.Intercepted{Backend: s.bucket, Around: func(_ context.Context, op, key string, call func() error) error {
		if strings.HasPrefix(key, "files/") && op == "put" && s.onPut != nil {
			return s.onPut(key, call)
		}
		if strings.HasPrefix(key, "files/") && op != "put" && s.onRead != nil {
			s.onRead(op, key)
		}
		return call()
	}}}
	_, err := archive.Init(t.Context(), config)
	is(t, err, nil)
	s.archive, err = archive.Open(t.Context(), config)
	is(t, err, nil)
	single, err := s.archive.Single(t.Context(), archive.SingleConfig{Name: "n"})
	is(t, err, nil)
	t.Cleanup(func() { is(t, single.Close(context.Background()), nil) })
	s.start(room.Config{Storage: single}, c)
	return s
}

func is(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got the error %v, want %v", err, want)
	}
}

func random(size int) []byte {
	b := make([]byte, size)
	rand.Read(b)
	return b
}

func (s *site) put(id string, content []byte) error {
	_, _, err := s.Put(s.t.Context(), "r", id, bytes.NewReader(content), int64(len(content)))
	return err
}

func (s *site) add(ids ...string) {
	s.t.Helper()
	for _, id := range ids {
		is(s.t, s.put(id, []byte(id)), nil)
	}
}

func (s *site) get(id string) ([]byte, error) {
	body, _, err := s.Open(s.t.Context(), "r", id)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return io.ReadAll(body)
}

func (s *site) serves(id string, want []byte) {
	s.t.Helper()
	if got, err := s.get(id); err != nil || !bytes.Equal(got, want) {
		s.t.Fatalf("the file %s has %d bytes and the error %v, want the %d that were uploaded", id, len(got), err, len(want))
	}
}

// has lists the files, two to a page.
func (s *site) has(want ...string) {
	s.t.Helper()
	var got []string
	for after, more := "", true; more; more = after != "" {
		list, next, err := s.List(s.t.Context(), "r", after, 2)
		is(s.t, err, nil)
		for _, f := range list {
			got = append(got, f.ID)
		}
		after = next
	}
	if !slices.Equal(got, want) {
		s.t.Fatalf("the room has the files %q, want %q", got, want)
	}
}

// keysWith returns those keys of files' objects that contain a text.
func keysWith(t *testing.T, b *archivetest.Memory, part string) []string {
	keys, err := b.List(t.Context(), "files/", "", 1000)
	is(t, err, nil)
	return slices.DeleteFunc(keys, func(key string) bool { return !strings.Contains(key, part) })
}

func (s *site) stores(objects int) {
	s.t.Helper()
	if keys := keysWith(s.t, s.bucket, ""); len(keys) != objects {
		s.t.Fatalf("the bucket has %q, want %d objects", keys, objects)
	}
}

// show makes the room's only image name a file.
func (s *site) show(identifier string) {
	s.t.Helper()
	if _, err := s.rooms.Create(s.t.Context(), "r", nil); err != nil {
		is(s.t, err, room.ErrExists)
	}
	_, err := s.rooms.Write(s.t.Context(), "r", room.Write{Patches: fmt.Appendf(nil, `[{"e/asset":{"_exists":true,"identifier":%q}}]`, identifier)})
	is(s.t, err, nil)
}

func TestAFileNeverChanges(t *testing.T) {
	s := archived(t, 0, files.Config{})
	for _, size := range []int{0, 1, piece - 1, piece, piece + 1, 2 * piece} {
		for _, announced := range []int64{int64(size), -1} {
			id, content := fmt.Sprint(size, "_", announced), random(size)
			for _, first := range []bool{true, false} {
				info, created, err := s.Put(t.Context(), "r", id, iotest.HalfReader(bytes.NewReader(content)), announced)
				if err != nil || created != first || info.Size != int64(size) {
					t.Fatalf("%s: %+v, created: %v, %v", id, info, created, err)
				}
			}
			other := append([]byte(nil), content...)
			if size > 0 {
				other[size-1]++
				is(t, s.put(id, other), files.ErrDiffers)
			}
			is(t, s.put(id, append(other, 0)), files.ErrDiffers)
			s.serves(id, content)
		}
	}
}

func TestIDs(t *testing.T) {
	s := archived(t, 0, files.Config{})
	for _, id := range []string{"", ".", "..", "../x", "a/b", "a b", "é", "https://example.com/tape.png", strings.Repeat("x", 129)} {
		is(t, s.put(id, nil), files.ErrBadID)
	}
	good := []string{"-", "A.png", "a.png", "a.png2", strings.Repeat("x", 128)}
	s.add(good...)
	s.has(good...)
	_, _, err := s.Open(t.Context(), "another room", "a.png")
	is(t, err, files.ErrNoFile)
}

func TestAnUploadThatBreaksOffLeavesNothing(t *testing.T) {
	s := archived(t, 0, files.Config{})
	content := random(piece + 10)
	for size, body := range map[int64]io.Reader{
		-1:         io.MultiReader(bytes.NewReader(content), iotest.ErrReader(io.ErrUnexpectedEOF)),
		piece + 11: bytes.NewReader(content),
		5:          bytes.NewReader(content),
	} {
		_, _, err := s.Put(t.Context(), "r", "a", body, size)
		is(t, err, files.ErrIncomplete)
		s.stores(0)
	}
}

// Each write fails in turn, once without effect and once with only its answer lost.
func TestRepeatingAfterAFailureOfTheStorage(t *testing.T) {
	down, content := errors.New("down"), random(piece+10)
	for n := range 8 {
		s, left := archived(t, 0, files.Config{}), n/2
		s.onPut = func(_ string, put func() error) error {
			if left--; left != -1 {
				return put()
			}
			if n%2 == 1 {
				is(t, put(), nil)
			}
			return down
		}
		is(t, s.put("a", content), down)
		is(t, s.put("a", content), nil)
		s.serves("a", content)
	}
}

// before runs do ahead of an upload's write with the given number. With two pieces, write 3 is the record.
func (s *site) before(write int, do func()) {
	s.onPut = func(_ string, put func() error) error {
		if write--; write == -1 {
			do()
		}
		return put()
	}
}

func TestTwoNodesGetTheSameID(t *testing.T) {
	content := random(piece + 10)
	for write := range 4 {
		for want, faster := range map[error][]byte{nil: content, files.ErrDiffers: random(piece + 10)} {
			s := archived(t, 0, files.Config{})
			other, err := archive.Open(t.Context(), archive.Config{Backend: s.bucket})
			is(t, err, nil)
			s.before(write, func() { is(t, serve(t, room.Config{Storage: other}, files.Config{}).put("a", faster), nil) })
			is(t, s.put("a", content), want)
			s.serves("a", faster)
			s.stores(4)
		}
	}
}

func TestAnErasureDuringAnUpload(t *testing.T) {
	for write := range 4 {
		s := archived(t, 0, files.Config{})
		s.show("a")
		s.before(write, func() { is(t, s.rooms.Erase(t.Context(), "r", 0, room.Guard{}), nil) })
		is(t, s.put("a", random(piece+10)), room.ErrDeleted)
		s.stores(0)
	}
}

func TestTheSecondSweepTakesOnlyFilesFromBeforeTheErasure(t *testing.T) {
	s := archived(t, 0, files.Config{})
	s.add("old")
	is(t, s.rooms.Erase(t.Context(), "r", time.Hour, room.Guard{}), nil)
	is(t, s.put("new", nil), room.ErrDeleted)
	// A stalled node finishes its upload, and dies.
	_, _, err := s.archive.Traits().Files.Room("r", 0).Put(t.Context(), filestore.Upload{ID: "late", Body: strings.NewReader("x"), Size: 1})
	is(t, err, nil)
	s.show("new")
	s.add("new")
	s.has("new")
	is(t, s.archive.Tend(t.Context(), time.Now().Add(25*time.Hour)), nil)
	s.serves("new", []byte("new"))
	s.stores(3)
}

func TestLimits(t *testing.T) {
	s := archived(t, 0, files.Config{MaxFileBytes: 100, MaxRoomBytes: 350})
	var uploads sync.WaitGroup
	var taken atomic.Value
	for n := range 10 {
		uploads.Go(func() {
			if err := s.put(fmt.Sprint(n), make([]byte, 100)); err == nil {
				taken.Store(fmt.Sprint(n))
			} else if !errors.Is(err, files.ErrRoomFull) {
				t.Error(err)
			}
		})
	}
	uploads.Wait()
	for size, want := range map[int]error{101: files.ErrTooLarge, 51: files.ErrRoomFull} {
		_, _, err := s.Put(t.Context(), "r", "a", iotest.ErrReader(errors.New("the refusal must come first")), int64(size))
		is(t, err, want)
		_, _, err = s.Put(t.Context(), "r", "a", bytes.NewReader(random(size)), -1)
		is(t, err, want)
	}
	s.stores(3 * 3)
	is(t, s.put("rest", random(50)), nil)
	is(t, s.put(taken.Load().(string), make([]byte, 100)), nil) // a repeat needs no space
	is(t, s.Delete(t.Context(), "r", "rest"), nil)
	is(t, s.put("other", random(50)), nil)
}

func TestSlowTransfersCountAsMemoryAndBlockNobody(t *testing.T) {
	const slow = 40
	memory := budget.New(256 << 20)
	s := archived(t, 0, files.Config{}).within(memory)
	s.add("seen")
	var uploads sync.WaitGroup
	var lines []io.Closer
	for n := range slow {
		body, line := io.Pipe()
		uploads.Go(func() { s.Put(t.Context(), "r", fmt.Sprint(n), body, 10<<20) })
		line.Write([]byte("x"))
		download, _, err := s.Open(t.Context(), "r", "seen")
		is(t, err, nil)
		lines = append(lines, line, download)
	}
	s.add("0") // a page that has given up on its first attempt
	s.serves("0", []byte("0"))
	uses := func(want int64) {
		t.Helper()
		const cached = 2 << 10 // at most, for the two small files
		if in, out := memory.Used(budget.Reading), memory.Used(budget.Sending); in != want || out < want || out > want+cached {
			t.Errorf("uploads count %d bytes and downloads %d, want %d", in, out, want)
		}
	}
	uses(slow * piece)
	memory.Keep(budget.Documents, 200<<20)
	is(t, s.put("more", nil), room.ErrNoMemory)
	for _, line := range lines {
		line.Close()
	}
	uploads.Wait()
	uses(0)
}
