//go:build unix

package server

import (
	"log/slog"
	"os/signal"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/internal/testutil/poll"
)

// A server given a pipe, as with --auth-jwt-secret-file <(command), must not wait for another
// writer, or it could never shut down.
func TestPipeIsReadOnce(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	files := &rotation{log: slog.New(slog.DiscardHandler)}
	files.add(&settings.File{Setting: &settings.Setting{Name: "x"}, Path: path}, func([]byte) error {
		t.Error("the pipe was read")
		return nil
	})
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		files.files[0].reload(t.Context(), files.log)
	}()
	select {
	case <-ended:
	case <-time.After(poll.Timeout):
		t.Fatal("waits for a writer of the pipe")
	}
}

// Writing to a log whose reader has gone must not kill a server with unsaved data.
func TestServerSurvivesClosedLogPipe(t *testing.T) {
	weft.Start(t, clitest.WithSecret, "--store", "memory")
	if !signal.Ignored(syscall.SIGPIPE) {
		t.Error("SIGPIPE would end the process")
	}
}
