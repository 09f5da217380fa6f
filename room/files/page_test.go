package files_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/storage/filestore"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/files"
	"github.com/weftsync/weft/room/rulesfile"
	"github.com/weftsync/weft/store"
)

func (s *site) page(subject string, g room.Grant) driver.PageFiles {
	g.Subject = subject
	return driver.FilesOf(s.Service, driver.Page{Room: "r", ID: "tab", Grant: g})
}

func upload(t *testing.T, page driver.PageFiles) error {
	_, _, err := page.Put(t.Context(), "new", strings.NewReader("x"), 1)
	return err
}

var writer = room.Grant{Permission: room.ReadWrite}

func TestWhatAPageMayDo(t *testing.T) {
	path := filepath.Join(t.TempDir(), "rules.yaml")
	is(t, os.WriteFile(path, []byte("extends: woven-canvas\ndefaultRole: student\nroles: {student: {create: true}, guest: {create: false}}"), 0o600), nil)
	rules, err := rulesfile.Load(path)
	is(t, err, nil)
	reader := room.Grant{Permission: room.ReadOnly}
	for name, c := range map[string]struct {
		grant       room.Grant
		measure     room.Measure
		read, write error
	}{
		"a writer":           {grant: writer},
		"a reader":           {grant: reader, write: filestore.ErrReadOnly},
		"a role that reads":  {grant: room.Grant{Permission: room.ReadWrite, Roles: []string{"other", "guest"}}, write: filestore.ErrReadOnly},
		"an unknown role":    {grant: room.Grant{Permission: room.ReadWrite, Role: "other"}, write: filestore.ErrReadOnly},
		"a banned user":      {writer, room.Measure{Subject: "ada", Ban: true}, room.ErrBanned, room.ErrBanned},
		"a banned client":    {writer, room.Measure{Client: "tab", Ban: true}, room.ErrBanned, room.ErrBanned},
		"another user's ban": {writer, room.Measure{Subject: "bob", Ban: true}, nil, nil},
		"a muted writer":     {writer, room.Measure{Subject: "ada", Permission: room.ReadOnly}, nil, filestore.ErrReadOnly},
		"a granted role":     {writer, room.Measure{Subject: "ada", Role: new("guest")}, nil, filestore.ErrReadOnly},
		"a promoted reader":  {reader, room.Measure{Subject: "ada", Permission: room.ReadWrite}, nil, nil},
	} {
		t.Run(name, func(t *testing.T) {
			s := serve(t, room.Config{Storage: new(store.Memory), Rules: rules}, files.Config{})
			s.add("photo")
			if c.measure != (room.Measure{}) {
				is(t, s.rooms.Moderate(t.Context(), "r", c.measure, time.Hour), nil)
			}
			page := s.page("ada", c.grant)
			_, _, err := page.Open(t.Context(), "photo")
			is(t, err, c.read)
			is(t, page.CanPut(t.Context(), "new", 1), c.write)
			is(t, upload(t, page), c.write)
		})
	}
}

func TestABanDuringAnUpload(t *testing.T) {
	s := archived(t, 0, files.Config{})
	s.before(1, func() { is(t, s.rooms.Ban(t.Context(), "r", "tab", time.Hour, ""), nil) })
	is(t, upload(t, s.page("ada", writer)), room.ErrBanned)
	s.stores(0)
}

func TestTheRateOfUploads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := serve(t, room.Config{Storage: new(store.Memory)}, files.Config{MaxUploadsPerMinute: 2})
		ada := s.page("ada", writer)
		for _, want := range []error{nil, nil, filestore.ErrLimited} {
			is(t, ada.CanPut(t.Context(), "new", 1), want)
			is(t, upload(t, ada), want)
		}
		is(t, upload(t, s.page("bob", writer)), nil)
		time.Sleep(time.Minute)
		is(t, upload(t, ada), nil)
	})
}

func TestUploadsShareARateLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := serve(t, room.Config{Storage: new(store.Memory)}, files.Config{UploadBytesPerSecond: piece})
		large := make(chan error)
		go func() { large <- s.put("large", make([]byte, 10*piece)) }()
		synctest.Wait()
		s.add("small")
		s.has("small")
		is(t, <-large, nil)
	})
}

func TestTheWaitingUploadsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := serve(t, room.Config{Storage: new(store.Memory)}, files.Config{}).within(budget.New(8 * piece))
		first := make(chan error)
		go func() { first <- s.put("first", make([]byte, piece)) }()
		synctest.Wait()
		is(t, s.put("second", nil), room.ErrNoMemory)
		is(t, <-first, nil)
		s.add("second")
	})
}
