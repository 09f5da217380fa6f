package web

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/driver"
)

// This file lets a node that stops wait for an HTTP request, and interrupt it while it waits for its client.
//
// A request is receiving its body, then working, and then sending its response. After [driver.Requests.Interrupt], one
// that is receiving or sending is interrupted: its context ends, reads fail, and writes fail soon afterwards. One that
// is working goes on, and is interrupted when it begins to send.

// lastWriteTimeout is how long an interrupted request may still write. That is enough for a response that fits into the
// connection's buffers.
const lastWriteTimeout = 200 * time.Millisecond

// refusalTimeout is how long a request whose read has been interrupted may take to answer 503. That short response never
// waits for the client, so only a node that is short of CPU needs this long.
const refusalTimeout = 2 * time.Second

var errInterrupted = errors.New("the node is shutting down")

type phase int

const (
	receiving phase = iota
	working
	sending
	ended // the handler has returned, and its connection must not be touched
)

// Request is a request in progress.
type Request struct {
	// The handler uses W and R in place of the originals.
	W http.ResponseWriter
	R *http.Request
	// Admitted is false if the request has come too late for the stop to wait for it.
	Admitted bool

	socket  *http.ResponseController
	cancel  context.CancelFunc
	done    func()          // lets the stop go on
	stop    context.Context // ends when the stop waits for clients no longer
	unwatch func() bool

	mu          sync.Mutex
	phase       phase
	bodyPending bool        // the body has not been read to its end
	abandon     *time.Timer // calls done; nil until the request is interrupted
}

// Begin starts to track a request. readsBody says whether the handler reads the body to its end before it changes
// anything. The handler must call [Request.End] before it returns.
func Begin(requests *driver.Requests, w http.ResponseWriter, r *http.Request, readsBody bool) *Request {
	ctx, cancel := context.WithCancel(r.Context())
	q := &Request{R: r.WithContext(ctx), socket: http.NewResponseController(w), cancel: cancel, stop: requests.Interrupted(), phase: working}
	q.W = response{w, q}
	if r.ContentLength != 0 {
		q.R.Body = body{r.Body, q}
		q.bodyPending = true
		if readsBody {
			q.phase = receiving
		}
	}
	q.done, q.Admitted = requests.Begin()
	q.unwatch = context.AfterFunc(q.stop, func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.interruptIfDueLocked()
	})
	return q
}

// Detach lets the node stop without waiting for the request, which is still interrupted in the end.
func (q *Request) Detach() { q.done() }

// End ends the tracking.
func (q *Request) End() {
	q.unwatch()
	q.mu.Lock()
	q.phase = ended
	if q.abandon != nil {
		q.abandon.Stop()
	}
	q.mu.Unlock()
	q.cancel()
	q.done()
}

// Interrupted reports whether the stop has interrupted the request.
func (q *Request) Interrupted() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.abandon != nil
}

func (q *Request) noteReceived() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.bodyPending = false
	q.phase = max(q.phase, working)
}

func (q *Request) noteSending() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.phase = max(q.phase, sending)
	q.interruptIfDueLocked()
}

func (q *Request) interruptIfDueLocked() {
	waitsForClient := q.phase == receiving || q.phase == sending
	if !waitsForClient || q.stop.Err() == nil || q.abandon != nil {
		return
	}
	q.cancel()
	timeout := lastWriteTimeout
	if q.bodyPending { // otherwise a deadline would cancel the connection's later requests
		err := q.socket.SetReadDeadline(time.Now())
		if err == nil && q.phase == receiving {
			timeout = refusalTimeout
		}
	}
	_ = q.socket.SetWriteDeadline(time.Now().Add(timeout))
	// A middleware may hide the connection's deadlines. The handler then stays blocked, but the stop does not wait for it.
	q.abandon = time.AfterFunc(timeout, q.done)
}

// setDeadline sets a deadline for the handler, unless that would undo an interruption.
func (q *Request) setDeadline(set func(time.Time) error, t time.Time) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.abandon != nil {
		return nil
	}
	return set(t)
}

// body notes when the request has been received whole.
type body struct {
	io.ReadCloser
	request *Request
}

func (b body) Read(p []byte) (int, error) {
	if b.request.Interrupted() {
		return 0, errInterrupted
	}
	n, err := b.ReadCloser.Read(p)
	if err == io.EOF { // a wrapped EOF is a failure
		b.request.noteReceived()
	}
	if b.request.Interrupted() { // the context has ended, so the operation must not begin
		return 0, errInterrupted
	}
	return n, err
}

// response notes when the request begins to send. Its other methods are for [http.ResponseController].
type response struct {
	http.ResponseWriter
	request *Request
}

func (r response) Write(p []byte) (int, error) {
	r.request.noteSending()
	return r.ResponseWriter.Write(p)
}

func (r response) FlushError() error {
	r.request.noteSending()
	return r.request.socket.Flush()
}

func (r response) SetReadDeadline(t time.Time) error {
	return r.request.setDeadline(r.request.socket.SetReadDeadline, t)
}

func (r response) SetWriteDeadline(t time.Time) error {
	return r.request.setDeadline(r.request.socket.SetWriteDeadline, t)
}

func (r response) Unwrap() http.ResponseWriter { return r.ResponseWriter }
