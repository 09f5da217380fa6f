//go:build unix

package cli

import (
	"os"
	"os/signal"
	"syscall"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/poll"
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
		ctx, release := UntilSignal(func(code int) { exits <- code })
		OnImpatience(ctx, func() { asked <- struct{}{} })
		began := time.Now()
		send(last)
		select {
		case <-ctx.Done():
		case <-time.After(poll.Timeout):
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
	ctx, release := UntilSignal(func(code int) { t.Errorf("exits with %d", code) })
	release()
	if ctx.Err() == nil {
		t.Error("the context was not canceled")
	}
}
