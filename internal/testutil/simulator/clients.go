package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"

	"github.com/weftsync/weft/wsconn"
)

// socket is the node's end of a WebSocket.
type socket struct {
	id     string
	events *events
}

func (s socket) Send(text []byte) error {
	s.events.add("text", s.id, string(text))
	return nil
}

func (s socket) Close(code int, reason string) error {
	s.events.add("end", s.id, strconv.Itoa(code), reason)
	return nil
}

func (n *node) open(id, url, subprotocols string) {
	request := &http.Request{Header: http.Header{"Sec-Websocket-Protocol": {subprotocols}}}
	c := wsconn.Accept(n.ctx, wsconn.AcceptOptions{Socket: socket{id, &n.events}, URL: url, Request: request, Rooms: n.rooms, Authorizer: n.authorizer})
	n.sockets[id], n.closers[id] = c, c.OnClose
}

func (n *node) send(id, text string) {
	if c := n.sockets[id]; c != nil {
		c.OnMessage([]byte(text))
	}
}

func (n *node) close(id string) {
	if closeIt := n.closers[id]; closeIt != nil {
		closeIt()
	}
	delete(n.sockets, id)
	delete(n.closers, id)
}

func (n *node) call(id, method, path, contentType, body string) {
	request, answer := must(http.NewRequestWithContext(n.ctx, method, path, strings.NewReader(body))), httptest.NewRecorder()
	request.Header.Set("Content-Type", contentType)
	n.api.ServeHTTP(answer, request)
	n.events.add("end", id, strconv.Itoa(answer.Code), answer.Body.String())
}

// stream is an answer whose lines become events when they are flushed.
type stream struct {
	*httptest.ResponseRecorder
	id     string
	events *events
}

func (s stream) Flush() {
	for line := range strings.Lines(s.Body.String()) {
		s.events.add("text", s.id, strings.TrimSuffix(line, "\n"))
	}
	s.Body.Reset()
}

func (n *node) follow(id, path, lastEvent string) {
	ctx, cancel := context.WithCancel(n.ctx)
	request, answer := must(http.NewRequestWithContext(ctx, http.MethodGet, path, http.NoBody)), stream{httptest.NewRecorder(), id, &n.events}
	request.Header.Set("Accept", "text/event-stream")
	if lastEvent != "" {
		request.Header.Set("Last-Event-ID", lastEvent)
	}
	var serving sync.WaitGroup
	serving.Go(func() {
		n.api.ServeHTTP(answer, request)
		answer.Flush()
		n.events.add("end", id, strconv.Itoa(answer.Code))
	})
	n.closers[id] = func() {
		cancel()
		serving.Wait()
	}
}
