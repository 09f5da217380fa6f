package api

import (
	"errors"
	"net/http"
	"strings"
	"sync"
	"time"
)

// stallTimeout is how long a server may refuse requests without taking any room. It spans the save and the eviction of
// rooms that fill its memory.
const stallTimeout = 30 * time.Second

// Progress tracks whether a server that refuses some rooms still takes others. The zero value is ready, and it is safe for
// concurrent use. Its methods accept nil, which never waits for a server.
type Progress struct {
	mu           sync.Mutex
	refusedSince time.Time // of the first refusal since the server last took a room; zero if there was none
}

// isRefusal reports whether Weft itself has answered that it is busy, so that the request can be repeated without harm. After
// a 504, a proxy's error or a broken connection, the request may have been applied.
func isRefusal(err error) bool {
	p, ok := errors.AsType[*Problem](err)
	return ok && p.JSON != nil && (p.Status == http.StatusServiceUnavailable || p.Status == http.StatusTooManyRequests)
}

// note records the outcome of an attempt.
func (p *Progress) note(r Request, err error) {
	if p == nil {
		return
	}
	// A full server still answers reads. One that finds a room to exist has had the memory for its file.
	writesRoom := r.Method != http.MethodGet && strings.HasPrefix(r.Path, "/rooms/")
	exists := StatusOf(err) == http.StatusPreconditionFailed
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case writesRoom && (err == nil || exists):
		p.refusedSince = time.Time{}
	case isRefusal(err) && p.refusedSince.IsZero():
		p.refusedSince = time.Now()
	}
}

// continues reports whether the server is worth waiting for.
func (p *Progress) continues() bool {
	if p == nil {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.refusedSince.IsZero() || time.Since(p.refusedSince) < stallTimeout
}
