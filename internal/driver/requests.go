package driver

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/flow"
)

// ClientGrace is how long a stop waits in all for clients, once no other node can serve the rooms. Everybody is offline
// until the node is back, and a supervisor may kill it after ten seconds.
const ClientGrace = 3 * time.Second

// Requests tracks the HTTP requests that use a host's rooms, so that a node that stops can let them finish. The API
// and the socket server share it through [Env].
//
// It is serving at first. [Requests.Stop] makes it stopping, in which state it still admits requests. [Requests.Finish]
// closes it. So does [Requests.Interrupt], which also ends all waiting for clients. The zero value is ready. It is
// safe for concurrent use.
type Requests struct {
	mu       sync.Mutex
	stopping bool
	closed   bool
	running  map[chan struct{}]struct{} // each is closed when its request is done
	grace    *time.Timer                // calls Interrupt; nil unless the grace period is running

	// made on demand
	finished    chan struct{}
	interrupted context.Context
	interrupt   context.CancelFunc
}

// Begin admits a request, unless it is too late for that. Either way the caller must call done, and may do so more than
// once. A response without an end, such as an event stream, calls done early.
func (r *Requests) Begin() (done func(), admitted bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return func() {}, false
	}
	if r.running == nil {
		r.running = map[chan struct{}]struct{}{}
	}
	request := make(chan struct{})
	r.running[request] = struct{}{}
	return sync.OnceFunc(func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.running, request)
		close(request)
	}), true
}

// Stop records that the node has begun to stop.
func (r *Requests) Stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stopping = true
}

// Stopping reports whether callers should be told to take their next request to another node.
func (r *Requests) Stopping() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.stopping
}

// SetAlone says whether no other node can serve the rooms of this node, which is stopping. Once that has been so for
// [ClientGrace], r is interrupted.
func (r *Requests) SetAlone(alone bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case !alone:
		r.stopGraceLocked()
	case r.grace == nil:
		r.grace = time.AfterFunc(ClientGrace, r.Interrupt)
	}
}

func (r *Requests) stopGraceLocked() {
	if r.grace != nil {
		r.grace.Stop()
		r.grace = nil
	}
}

// Interrupt admits no more requests, and ends the context of [Requests.Interrupted].
func (r *Requests) Interrupt() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stopping = true
	r.closed = true
	r.stopGraceLocked()
	r.interruptedLocked()
	r.interrupt()
}

// Interrupted returns a context that ends when the stop waits for clients no longer. Whatever waits for a client's
// bytes must end then. A request that has been received whole goes on.
func (r *Requests) Interrupted() context.Context {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.interruptedLocked()
}

func (r *Requests) interruptedLocked() context.Context {
	if r.interrupted == nil {
		r.interrupted, r.interrupt = context.WithCancel(context.Background())
	}
	return r.interrupted
}

// Await waits for the requests in progress until ctx ends, and admits others meanwhile.
func (r *Requests) Await(ctx context.Context) {
	r.mu.Lock()
	r.stopping = true
	running := slices.Collect(maps.Keys(r.running))
	r.mu.Unlock()
	for _, request := range running {
		flow.Until(ctx, request)
	}
}

// saveSoonInterval is how often [Requests.Finish] calls saveSoon.
const saveSoonInterval = 100 * time.Millisecond

// Finish waits for the requests in progress, closes r, and waits for the requests that have begun meanwhile. So a slow
// upload does not make the node refuse other requests, and a steady flow of requests does not keep it running. Finish
// returns how many requests were still in progress when ctx ended.
//
// A request that outlasts the interruption, such as a restore, must not delay the saving of the other rooms. So from
// then on, Finish keeps calling saveSoon, which must not block.
func (r *Requests) Finish(ctx context.Context, saveSoon func()) (unfinished int) {
	waiting, stopWaiting := context.WithCancel(ctx)
	var saving sync.WaitGroup
	saving.Go(func() {
		flow.Until(waiting, r.Interrupted().Done())
		for flow.Sleep(waiting, saveSoonInterval, nil) {
			saveSoon()
		}
	})
	r.Await(ctx)
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	r.Await(ctx)
	stopWaiting()
	saving.Wait()

	r.mu.Lock()
	defer r.mu.Unlock()
	select {
	case <-r.finishedLocked():
	default:
		close(r.finished)
	}
	return len(r.running)
}

// Finished is closed when [Requests.Finish] returns. Event streams end then.
func (r *Requests) Finished() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.finishedLocked()
}

func (r *Requests) finishedLocked() chan struct{} {
	if r.finished == nil {
		r.finished = make(chan struct{})
	}
	return r.finished
}
