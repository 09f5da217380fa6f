package wsconn

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/authz/jwtauth"
)

// pageRequest is what an application's authorizer may read of the request that opened a socket, for as long as the socket
// is open. It is nil for an authorizer that reads none of it.
//
// Routers such as chi and gin give a request's values to another request once its handler has returned. So the handler
// waits for the socket's end, and the values are withheld from then on.
type pageRequest struct {
	values    context.Context
	handshake *http.Request // nil if the socket was accepted without a request
	ended     atomic.Bool
}

// requestIgnorer is an authorizer that can tell that it reads neither its context's values nor the handshake.
type requestIgnorer interface{ IgnoresContextValues() bool }

// readsRequests reports whether an authorizer may read a request after the connect. The types must match exactly, since an
// application's type may embed one of them.
func readsRequests(a authz.Authorizer) bool {
	switch a := a.(type) {
	case authz.Insecure, *authz.Insecure, *jwtauth.Authorizer:
		return false
	case requestIgnorer:
		return !a.IgnoresContextValues()
	}
	return true
}

// maxKeptRequest bounds the bytes of a request that stay in memory with its socket.
const maxKeptRequest = 64 << 10

var (
	errLargeRequest = &ConnectError{"request-too-large", "the URL and the headers are longer than 64 KiB together; send fewer cookies"}
	errRequestEnded = errors.New("the request that opened the socket has ended")
)

// keepRequest returns what the authorizer may read of a request, or nil. r may be nil.
func (e *admitter) keepRequest(ctx context.Context, r *http.Request) (*pageRequest, error) {
	if !readsRequests(e.authorizer) {
		return nil, nil
	}
	p := &pageRequest{values: context.WithoutCancel(ctx)}
	if r == nil {
		return p, nil
	}
	if headSize(r) > maxKeptRequest {
		return nil, errLargeRequest
	}
	p.handshake = handshakeOf(r)
	return p, nil
}

// headSize estimates the memory of a request's URL and headers.
func headSize(r *http.Request) int {
	const perLine = 64 // a map entry and its slice
	size := len(r.Host)
	if r.URL != nil {
		size += len(r.URL.Path) + len(r.URL.RawQuery)
	}
	for name, lines := range r.Header {
		for _, line := range lines {
			size += len(name) + len(line) + perLine
		}
	}
	return size
}

// handshakeOf copies a request without its body and its token.
func handshakeOf(r *http.Request) *http.Request {
	h := r.Clone(context.Background())
	h.Body, h.GetBody, h.ContentLength = http.NoBody, nil, 0
	h.Form, h.PostForm, h.MultipartForm, h.RequestURI = nil, nil, nil, ""
	if token, err := offeredToken(r); token != "" || err != nil {
		h.Header.Del(subprotocolHeader)
	}
	if h.URL == nil {
		return h
	}
	h.URL.RawQuery = strings.Join(slices.DeleteFunc(strings.Split(h.URL.RawQuery, "&"), func(part string) bool {
		name, _, _ := strings.Cut(part, "=")
		return equalsEscaped(name, "token")
	}), "&")
	h.RequestURI = h.URL.RequestURI()
	return h
}

// forAuthorizer returns the context and the handshake for one call of the authorizer, which may change its copy.
func (p *pageRequest) forAuthorizer(ctx context.Context) (context.Context, *http.Request) {
	if p == nil {
		return ctx, nil
	}
	ctx = requestContext{ctx, p}
	if p.handshake == nil {
		return ctx, nil
	}
	return ctx, p.handshake.Clone(ctx)
}

// end withholds the request's values from now on.
func (p *pageRequest) end() {
	if p != nil {
		p.ended.Store(true)
	}
}

func (p *pageRequest) hasEnded() bool { return p != nil && p.ended.Load() }

// requestContext is a context that also has the values of a request, until that has ended.
type requestContext struct {
	context.Context
	request *pageRequest
}

func (c requestContext) Value(key any) any {
	if c.request.hasEnded() {
		return nil
	}
	if v := c.Context.Value(key); v != nil {
		return v
	}
	return c.request.values.Value(key)
}

// awaitEnd returns when a connection has ended, or the server has shut down.
func (s *Server) awaitEnd(c *conn) {
	ended := make(chan struct{})
	s.mu.Lock()
	_, open := s.conns[c]
	if open {
		s.awaited[c] = ended
	}
	s.mu.Unlock()
	if !open {
		return
	}
	select {
	case <-ended:
	case <-s.stopped.Done():
	}
}
