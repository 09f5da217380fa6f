package roomhttp

import (
	"cmp"
	"compress/gzip"
	"context"
	stdjson "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"io"
	"net/http"
	"time"

	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/memory/cost"
	"github.com/weftsync/weft/internal/memory/pieces"
	"github.com/weftsync/weft/room"
)

// bodies limits the size of request and response bodies, individually and in total. Callers are served fairly, so none
// can starve the others.
type bodies struct {
	maxBytes int64          // maximum size of any body: a whole document
	budget   *budget.Budget // the node's, or a stand-in if that has no limit
	process  *budget.Budget
}

const (
	// smallBody is the largest body that does not wait for memory.
	smallBody = 64 << 10
	// shortBody is the largest body accepted when the process is out of memory, so that deletions
	// still work.
	shortBody = 1 << 10
	// bodyShare limits one body to 1/bodyShare of the process's memory. A longer one could not be parsed and applied.
	bodyShare = 4
)

func newBodies(l room.Limits, process *budget.Budget) *bodies {
	all := max(int64(l.MaxDocumentBytes), int64(l.MaxMessageBytes))
	return &bodies{all, cmp.Or(process, budget.New(8*all)), process}
}

// reserve waits until roughly size bytes are available. They are held until free is called, even on
// error.
func (b *bodies) reserve(x *exchange, what budget.What, size int64) (free func(), err error) {
	body := b.begin(x, what)
	return body.free, body.grow(size)
}

// bodyMemory is the memory of one body.
type bodyMemory struct {
	budget *budget.Budget
	x      *exchange
	ask    budget.Ask
}

func (b *bodies) begin(x *exchange, what budget.What) *bodyMemory {
	return &bodyMemory{b.budget, x, budget.Ask{For: what, Key: x.caller.ID()}}
}

func (m *bodyMemory) free() { m.ask.Onto.Release() }

func (m *bodyMemory) acquire(ctx context.Context, size int) (err error) {
	m.ask.Bytes = size
	m.ask.Onto, err = m.budget.Acquire(ctx, m.ask)
	return err
}

func (m *bodyMemory) grow(size int64) error {
	if size <= smallBody {
		return nil
	}
	cost.Release(m.x.r.Context())
	ctx, cancel := context.WithTimeout(m.x.r.Context(), operationTimeout)
	defer cancel()
	if m.acquire(ctx, int(size)) != nil {
		return problem(http.StatusServiceUnavailable, "other large documents are being transferred; try again")
	}
	return nil
}

// read reads a body of up to most bytes, counted after it is inflated and decoded. The result is one
// JSON value in UTF-8, or empty. It counts as memory in use until free is called, even on error.
func (b *bodies) read(x *exchange, upper int64) (text []byte, free func(), err error) {
	if x.body != nil {
		return x.body, func() {}, nil
	}
	claim := b.begin(x, budget.BodyReading)
	limit := b.process.Limit()
	fitting := min(upper, max(smallBody, cmp.Or(limit/bodyShare, upper)))
	sent, err := receive(x, claim, fitting)
	if errors.As(err, new(*http.MaxBytesError)) && fitting < upper && x.r.ContentLength <= upper {
		err = &budget.TooLargeError{Limit: limit}
	}
	if err == nil {
		cost.Hold(x.r.Context(), cap(sent))
		err = x.reserve(len(sent) * 3 / 2) // if it is UTF-16
	}
	if err != nil {
		return nil, claim.free, err
	}
	text, err = decodeBody(sent)
	switch {
	case err != nil:
	case int64(len(text)) > upper:
		err = &http.MaxBytesError{Limit: upper}
	case len(text) > shortBody && b.process.Full(): // part of any body may have to stay in memory
		err = problem(http.StatusServiceUnavailable, "this node has no memory left; try again later")
	}
	return text, claim.free, err
}

// receive returns the bytes of a body, inflated if it is compressed.
func receive(x *exchange, claim *bodyMemory, upper int64) (text []byte, err error) {
	size := x.r.ContentLength
	if size == 0 {
		return nil, nil
	}
	if err := checkMediaType(x); err != nil {
		return nil, err
	}
	gzipped, err := isGzipped(x)
	if err != nil {
		return nil, err
	}
	if size > upper {
		return nil, &http.MaxBytesError{Limit: upper}
	}
	x.timer.Stop()
	defer x.timer.Reset(operationTimeout)
	wire := &paced{Reader: http.MaxBytesReader(x.w, x.r.Body, upper), socket: http.NewResponseController(x.w)}
	var body io.Reader = wire
	if gzipped {
		var inflated *gzip.Reader
		inflated, err = gzip.NewReader(wire)
		body, size = http.MaxBytesReader(x.w, inflated, upper), -1
	}
	if size < 0 {
		size = upper
	}
	for err == nil {
		if len(text) == cap(text) {
			more := max(int64(len(text)), 4<<10)
			more = min(more, size-int64(len(text))+1) // one extra byte to detect EOF
			if err = claim.grow(more); err != nil {
				return nil, err
			}
			if err = cost.Reserve(x.r.Context(), len(text), len(text)+int(more)); err != nil {
				return nil, err
			}
			text = pieces.Grow(text, int(more))
			cost.Release(x.r.Context()) // the rest may take long to arrive
		}
		n := 0
		n, err = body.Read(text[len(text):min(cap(text), len(text)+piece)])
		text = text[:len(text)+n]
	}
	switch {
	case errors.Is(err, io.EOF):
		_ = wire.socket.SetReadDeadline(time.Time{}) // after an error it stays, since net/http reads the rest of a body
		return text, nil
	case errors.As(err, new(*http.MaxBytesError)):
		return nil, err
	case gzipped:
		return nil, problem(http.StatusBadRequest, "the body is incomplete, or is not gzip data although Content-Encoding says so")
	}
	return nil, problem(http.StatusBadRequest, "the body is incomplete; send it again")
}

// paced reads a body from a caller that must maintain a minimum rate.
type paced struct {
	io.Reader
	socket *http.ResponseController
	pace   pace
}

func (p *paced) Read(b []byte) (int, error) {
	_ = p.socket.SetReadDeadline(p.pace.deadline()) // not every server supports deadlines
	began := time.Now()
	n, err := p.Reader.Read(b)
	p.pace.moved(n, time.Since(began))
	return n, err
}

// pace tracks how fast a caller sends or reads a body. A slow caller is cut off, because others are
// waiting for the memory.
type pace struct{ behind time.Duration }

const (
	// minBytesPerSecond is the minimum rate in bytes per second, and maxLag is how far a caller may fall behind it.
	minBytesPerSecond = 256 << 10
	maxLag            = 15 * time.Second
	// piece is the number of bytes read or written at a time.
	piece = 64 << 10
)

func (p *pace) deadline() time.Time { return time.Now().Add(maxLag - p.behind) }

func (p *pace) moved(n int, took time.Duration) {
	p.behind = max(0, p.behind+took-time.Duration(n)*time.Second/minBytesPerSecond)
}

// decode reads a small body into a struct.
func (b *bodies) decode(x *exchange, into any) error {
	text, free, err := b.read(x, smallBody)
	defer free()
	if err != nil {
		return err
	}
	return decodeStrictly(text, into)
}

// decodeStrictly parses a body into a struct that must know all its members.
func decodeStrictly(text []byte, into any) error {
	err := json.Unmarshal(text, into, json.RejectUnknownMembers(true))
	var semanticErr *json.SemanticError
	switch {
	case errors.As(err, &semanticErr) && errors.Is(semanticErr, json.ErrUnknownName):
		return problem(http.StatusBadRequest, "%s is not a known field; /v1/docs describes the body", truncate(string(semanticErr.JSONPointer)))
	case errors.As(err, &semanticErr):
		return problem(http.StatusBadRequest, "%s has the wrong type; /v1/docs describes the body", cmp.Or(truncate(string(semanticErr.JSONPointer)), "the body"))
	case errors.As(err, new(*jsontext.SyntacticError)):
		return ambiguous(text, err)
	}
	return err
}

// send writes a JSON response.
func (x *exchange) send(status int, body any) error {
	x.w.Header().Set("Content-Type", "application/json")
	x.w.WriteHeader(status)
	e := stdjson.NewEncoder(x.w)
	e.SetEscapeHTML(false)
	_ = e.Encode(body) // the caller may be gone
	return nil
}
