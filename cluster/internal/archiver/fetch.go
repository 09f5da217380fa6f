package archiver

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/internal/memory/cost"
	"github.com/weftsync/weft/store/archive"
)

// fetchTimeout is how long a small room may take to read. Its log is not trimmed meanwhile.
const fetchTimeout = 5 * time.Second

// ErrNotFetched is wrapped by the errors of reading a room from the archive.
var ErrNotFetched = errors.New("the room cannot be read from the archive")

var errUnresponsive = errors.New("the archive does not answer")

// unresponsive records which reads have timed out, so that further ones fail immediately: partitions are neither
// trimmed nor handed over while rooms keep waiting.
type unresponsive struct {
	rooms sync.Map    // room → when a read of it timed out
	total atomic.Bool // reads of two rooms have timed out, and none has been answered since
	// other is the last room that was read, or was refused only because of total. It may be nil.
	other atomic.Pointer[string]
}

// Fetch reads a room from the archive, or returns nil if it has none.
func (a *Archiver) Fetch(ctx context.Context, name string, reserve func(int) error) (*archive.Room, error) {
	_, slow := a.unresponsive.rooms.Load(name)
	if slow || a.unresponsive.total.Load() {
		if !slow {
			a.unresponsive.other.Store(&name)
		}
		return nil, fmt.Errorf("%w: %w", ErrNotFetched, errUnresponsive)
	}
	reading, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := time.AfterFunc(fetchTimeout, func() { cancel(errUnresponsive) })
	defer timer.Stop()
	var reserveFailed error
	r, err := a.config.Lease.Fetch(reading, name, func(bytes int) error {
		if timer.Stop(); reserve != nil {
			reserveFailed = reserve(bytes)
		}
		timer.Reset(timeoutFor(fetchTimeout, bytes))
		return reserveFailed
	})
	switch {
	case err == nil:
		a.unresponsive.other.Store(&name)
		return r, nil
	case reserveFailed != nil || cost.IsRefusal(err) || ctx.Err() != nil:
		return r, err
	case reading.Err() != nil:
		err = errUnresponsive
		a.unresponsive.rooms.Store(name, time.Now())
	}
	return nil, fmt.Errorf("%w: %w", ErrNotFetched, a.recordError(ctx, "a room cannot be read from the archive; it stays closed", name, err))
}

// probe finds out whether an archive that has failed answers, and lets slow rooms be read again.
func (a *Archiver) probe(ctx context.Context) {
	const timeout = 2 * time.Second
	suspect := a.unresponsive.total.Load()
	a.unresponsive.rooms.Range(func(name, at any) bool {
		if suspect = true; time.Since(at.(time.Time)) > fetchTimeout {
			a.unresponsive.rooms.Delete(name)
		}
		return true
	})
	s := a.Status()
	idle := s.Pending+s.Copying == 0 // otherwise the next write serves as the probe
	name, ok := a.roomToProbe()
	if !ok || !suspect && (s.Err == nil || !idle) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	_, err := a.config.Store.Summaries(ctx, []string{name})
	answered := err == nil || ctx.Err() == nil // an error is an answer too, and keeps no room waiting
	if answered && a.unresponsive.total.Swap(false) {
		a.unresponsive.rooms.Clear()
	} else if !answered && suspect {
		a.unresponsive.total.Store(true)
	}
	if err == nil && idle && a.config.Lease.Confirm(ctx) == nil {
		a.failure.Store(nil)
	}
}

// roomToProbe returns a room whose read tells whether the archive answers. From an application's storage, only
// rooms that were already requested are read.
func (a *Archiver) roomToProbe() (name string, ok bool) {
	if !a.UsesAppStorage() {
		return "weft", true // any room would do
	}
	other := a.unresponsive.other.Load()
	if other == nil {
		return "", false
	}
	_, slow := a.unresponsive.rooms.Load(*other)
	return *other, !slow
}
