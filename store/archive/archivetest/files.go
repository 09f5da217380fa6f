package archivetest

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/internal/storage/filestore"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/files"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/store/archive"
)

// storesFiles follows a file through an upload, a backup, a restore into the emptied backend, and an erasure.
func (s suite) storesFiles() {
	ctx := s.Context()
	mark := []byte(rand.Text())
	photo := bytes.Repeat(mark, 2*filestore.PieceSize/len(mark)+100)
	live := archive.Config{Backend: s.b}
	backup := archive.Config{Backend: new(Memory)}
	_, err := archive.Init(ctx, live)
	s.must(err)
	s.serve(live, func(rooms *room.Manager, service *files.Service) {
		_, err := rooms.Create(ctx, "board", nil)
		s.must(err)
		var uploads errgroup.Group
		for _, id := range []string{"board", "board", "never edited"} {
			uploads.Go(func() error {
				_, _, err := service.Put(ctx, id, "Photo", bytes.NewReader(photo), int64(len(photo)))
				return err
			})
		}
		s.must(uploads.Wait())
	})
	if got := s.objectsWith(s.b, mark); len(got) != 6 {
		s.Fatalf("two files of three pieces are stored as %q", got)
	}

	s.copyArchive(live, backup)
	for _, key := range s.objectsWith(s.b, nil) {
		s.must(s.b.Delete(ctx, key))
	}
	s.copyArchive(backup, live)
	s.serve(live, func(rooms *room.Manager, service *files.Service) {
		for _, id := range []string{"board", "never edited"} {
			body, _, err := service.Open(ctx, id, "Photo")
			s.must(err)
			got, err := io.ReadAll(body)
			s.must(errors.Join(err, body.Close()))
			if !bytes.Equal(got, photo) {
				s.Errorf("the restored file of %q differs", id)
			}
			s.must(rooms.Erase(ctx, id, time.Hour, room.Guard{}))
		}
	})

	s.copyArchive(live, backup)
	for _, b := range []archive.Backend{live.Backend, backup.Backend} {
		keys, err := b.List(ctx, "files/", "", 100)
		s.must(err)
		if left := slices.Concat(keys, s.objectsWith(b, mark)); len(left) > 0 {
			s.Errorf("after the erasure, the %T still has %q", b, left)
		}
	}
}

func (s suite) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// serve runs a single node on an archive during the call of use.
func (s suite) serve(c archive.Config, use func(*room.Manager, *files.Service)) {
	a, err := archive.Open(s.Context(), c)
	s.must(err)
	single, err := a.Single(s.Context(), archive.SingleConfig{Name: "test"})
	s.must(err)
	rooms := room.NewManager(room.Config{Storage: single})
	defer func() {
		s.must(errors.Join(rooms.CloseAll(context.Background(), protocol.CloseNormal), single.Close(context.Background())))
	}()
	service, err := files.New(files.Config{Host: rooms})
	s.must(err)
	use(rooms, service)
}

func (s suite) copyArchive(from, to archive.Config) {
	s.Helper()
	a, err := archive.Open(s.Context(), from)
	s.must(err)
	s.must(a.Verify(s.Context(), nil))
	s.must(a.Copy(s.Context(), to, nil))
}

// objectsWith returns the keys of the objects that contain the given bytes.
func (s suite) objectsWith(b archive.Backend, part []byte) (found []string) {
	keys, err := b.List(s.Context(), "", "", 1000)
	s.must(err)
	for _, key := range keys {
		body, _, err := b.Get(s.Context(), key, filestore.PieceSize)
		s.must(err)
		if bytes.Contains(body, part) {
			found = append(found, key)
		}
	}
	return found
}
