package weft_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/weftsync/weft"
	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room/files"
	"github.com/weftsync/weft/room/roomhttp"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
	"github.com/weftsync/weft/wefttest"
)

// faultyArchive returns the config of a server with files, and a function that makes the archive's calls fail with err if
// their operation and key begin with a text, such as "get heads/". A nil err ends the fault.
func faultyArchive(t *testing.T) (c weft.Config, fail func(calls string, err error)) {
	type fault struct {
		calls string
		err   error
	}
	var current atomic.Pointer[fault]
	config := archive.Config{Backend: archivetest.Intercepted{
		Backend: new(archivetest.Memory),
		Around: func(_ context.Context, op, key string, call func() error) error {
			if f := current.Load(); f != nil && f.err != nil && strings.HasPrefix(op+" "+key, f.calls) {
				return f.err
			}
			return call()
		},
	}}
	_, err := archive.Init(t.Context(), config)
	must(t, err)
	a, err := archive.Open(t.Context(), config)
	must(t, err)
	c = weft.Config{Authorize: authz.Insecure{}.Authorize, Storage: a, NoLog: true, Files: new(files.Config)}
	return c, func(calls string, err error) { current.Store(&fault{calls, err}) }
}

// awaitFindings waits until health has only critical findings with the effect and a part of the cause. Without an effect,
// it waits until there is no finding.
func awaitFindings(t *testing.T, s *wefttest.Server, effect driver.Effect, cause string) {
	t.Helper()
	poll.Until(t, fmt.Sprintf("the findings to be %q", effect.Text), func() bool {
		var health struct{ Findings []roomhttp.Finding }
		_, body := call(s.Admin(), http.MethodGet, "/v1/health", "")
		must(t, json.Unmarshal([]byte(body), &health))
		for _, f := range health.Findings {
			if f.Effect != effect.Text || f.Severity != roomhttp.Critical || !strings.Contains(f.Cause, cause) {
				return false
			}
		}
		return len(health.Findings) > 0 || effect.Text == ""
	})
}

func TestHealthSaysThatRoomsCannotBeOpened(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for the archive to be polled")
	}
	t.Parallel()
	singleAndCluster(t, func(t *testing.T, start func(weft.Config) (a, b *wefttest.Server)) {
		t.Parallel()
		config, fail := faultyArchive(t)
		s, _ := start(config)

		fail("get heads/", errors.New("access denied"))
		if _, err := s.Rooms().Create(t.Context(), "plan", nil); err == nil {
			t.Fatal("a room was created without the archive")
		}
		awaitFindings(t, s, driver.RoomsClosed, "access denied")

		fail("", errors.New("failed to connect:\n\tconnection refused"))
		awaitFindings(t, s, driver.OnlyOpenRooms, "failed to connect: connection refused")

		fail("", nil)
		awaitFindings(t, s, driver.Effect{}, "")
	})
}

func TestFullArchiveIsNamed(t *testing.T) {
	t.Parallel()
	singleAndCluster(t, func(t *testing.T, start func(weft.Config) (a, b *wefttest.Server)) {
		config, fail := faultyArchive(t)
		s, _ := start(config)
		for i, full := range []error{archive.ErrFull, &fs.PathError{Op: "write", Path: "piece", Err: syscall.ENOSPC}} {
			id := fmt.Sprint("photo", i)
			fail("put files/", full)
			if status, body := call(s.Admin(), http.MethodPut, "/v1/rooms/plan/files/"+id, "bytes"); status != http.StatusInsufficientStorage {
				t.Errorf("a backend's upload got %d %s", status, body)
			}
			if status, body := call(s, http.MethodPut, "/?roomId=plan&clientId=c&file="+id, "bytes"); status != http.StatusInsufficientStorage {
				t.Errorf("a page's upload got %d %s", status, body)
			}
			awaitFindings(t, s, driver.NoUploads, full.Error())

			fail("", nil)
			if status, body := call(s.Admin(), http.MethodPut, "/v1/rooms/plan/files/"+id, "bytes"); status != http.StatusCreated {
				t.Errorf("with space, an upload got %d %s", status, body)
			}
			awaitFindings(t, s, driver.Effect{}, "")
		}
	})
}
