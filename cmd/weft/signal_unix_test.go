//go:build unix

package main

import (
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/weftsync/weft/cmd/weft/internal/settings"
)

// A signal may be delivered twice at once, and a second one only asks for status. Only the third
// exits with unsaved data.
func TestSignals(t *testing.T) {
	send := func(s syscall.Signal) {
		t.Helper()
		if err := syscall.Kill(os.Getpid(), s); err != nil {
			t.Fatal(err)
		}
	}
	for _, last := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP} {
		if signal.Ignored(last) { // as SIGHUP is under nohup
			continue
		}
		exits, asked := make(chan int, 1), make(chan struct{}, 1)
		ctx, release := untilSignal(func(code int) { exits <- code })
		onImpatience(ctx, func() { asked <- struct{}{} })
		began := time.Now()
		send(last)
		select {
		case <-ctx.Done():
		case <-time.After(patience):
			t.Fatal("the first signal does not end the context")
		}
		for answered := false; !answered; { // immediate repeats do not count
			send(syscall.SIGTERM)
			select {
			case <-asked:
				answered = true
			case code := <-exits:
				t.Fatalf("a signal after %v exits with %d", time.Since(began), code)
			case <-time.After(20 * time.Millisecond):
			}
		}
		if took := time.Since(began); took < sameSignal {
			t.Errorf("a second signal counts after %v", took)
		}
		for ended := false; !ended; {
			send(last)
			select {
			case code := <-exits:
				if ended = true; code != 128+int(last) {
					t.Errorf("the third signal, %v, exits with %d", last, code)
				}
			case <-time.After(20 * time.Millisecond):
			}
		}
		release()
	}
}

func TestReleaseWithoutSignal(t *testing.T) {
	ctx, release := untilSignal(func(code int) { t.Errorf("exits with %d", code) })
	release()
	if ctx.Err() == nil {
		t.Error("the context was not canceled")
	}
}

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
		files.files[0].look(files.log)
	}()
	select {
	case <-ended:
	case <-time.After(patience):
		t.Fatal("waits for a writer of the pipe")
	}
}

// Writing to a log whose reader has gone must not kill a server with unsaved data.
func TestServerSurvivesClosedLogPipe(t *testing.T) {
	start(t, withSecret, "--store", "memory")
	if !signal.Ignored(syscall.SIGPIPE) {
		t.Error("SIGPIPE would end the process")
	}
}
