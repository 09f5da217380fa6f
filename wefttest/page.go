package wefttest

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"sync"
	"testing"

	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// Page is a browser's page in a room. It keeps no copy of the document, so it neither reconnects nor resends.
type Page struct {
	t         testing.TB
	conn      *canvas.Conn
	client    string
	refreshes *sync.Map // its server's
	edits     int

	responses chan canvas.Message // acks and the ends of reads; closed when the socket has ended
	ended     error               // valid once responses is closed

	mu      sync.Mutex
	reading bool
	patches []json.RawMessage // lists that have arrived during a read
}

// Join opens a page, and waits until it has the room.
func (s *Server) Join(room, token string) *Page {
	s.t.Helper()
	p, err := s.TryJoin(room, token)
	if err != nil {
		s.t.Fatalf("wefttest: joining %q: %v", room, err)
	}
	return p
}

// TryJoin is [Server.Join] for a page that may be refused. The error then has the HTTP status and the reason.
func (s *Server) TryJoin(room, token string) (*Page, error) {
	ctx, cancel := context.WithTimeout(context.Background(), poll.Timeout)
	defer cancel()
	client := rand.Text()
	conn, err := canvas.DialWithHeader(ctx, canvas.URL(s.URL, room, client, token), *s.header)
	if err != nil {
		return nil, err
	}
	p := &Page{t: s.t, conn: conn, client: client, refreshes: s.refreshes, responses: make(chan canvas.Message, 1)}
	go p.listen()
	s.t.Cleanup(p.Close)
	_, err = p.read()
	return p, err
}

// listen reads all the time, so that the page answers pings and is no slow consumer.
func (p *Page) listen() {
	defer close(p.responses)
	for {
		m, err := p.conn.Next(context.Background())
		if err != nil {
			p.ended = fmt.Errorf("the socket has ended: %s", canvas.EndOf(err))
			return
		}
		p.mu.Lock()
		if p.reading && m.DocumentPatches != nil {
			p.patches = append(p.patches, m.DocumentPatches)
		}
		p.reading = p.reading && m.Type != "synced"
		p.mu.Unlock()
		if m.Type == "ack" || m.Type == "synced" {
			p.responses <- m
		}
	}
}

// roundTrip sends a message, and waits for its response.
func (p *Page) roundTrip(message string) error {
	ctx, cancel := context.WithTimeout(context.Background(), poll.Timeout)
	defer cancel()
	_ = p.conn.Send(ctx, message) // if it fails, the reader learns why
	select {
	case _, open := <-p.responses:
		if !open {
			return p.ended
		}
		return nil
	case <-ctx.Done():
		return errors.New("the server does not answer")
	}
}

// Edit sends a patch, and waits for the acknowledgement. A patch is a JSON object with the changed fields of each component:
//
//	{"n1/Note": {"_exists": true, "text": "Hello"}, "n2/Note": {"_exists": false}}
//
// Weft also acknowledges an edit that it refuses, so check the outcome with [Page.Read].
func (p *Page) Edit(patch string) {
	p.t.Helper()
	if !json.Valid([]byte(patch)) {
		p.t.Fatalf("wefttest: the patch is not JSON: %s", patch)
	}
	p.edits++
	if err := p.roundTrip(canvas.Patch(strconv.Itoa(p.edits), "["+patch+"]")); err != nil {
		p.t.Fatalf("wefttest: editing: %v", err)
	}
}

// Read asks the server for the document, which has every edit that was acknowledged to any page. It returns the fields of
// each component by its key, as package json decodes them. Deleted components are left out.
func (p *Page) Read() map[string]map[string]any {
	p.t.Helper()
	document, err := p.read()
	if err != nil {
		p.t.Fatalf("wefttest: reading: %v", err)
	}
	return document
}

func (p *Page) read() (map[string]map[string]any, error) {
	p.collect(true)
	err := p.roundTrip(`{"type":"reconnect","lastTimestamp":0,"protocolVersion":2}`)
	document := map[string]map[string]any{}
	for _, list := range p.collect(false) {
		var patches []map[string]map[string]any
		err = cmp.Or(err, json.Unmarshal(list, &patches))
		for _, patch := range patches {
			maps.Copy(document, patch) // the whole document comes after any single edit
		}
	}
	maps.DeleteFunc(document, func(_ string, fields map[string]any) bool { return fields["_exists"] == false })
	return document, err
}

// collect begins or ends a read, and returns what has arrived.
func (p *Page) collect(on bool) []json.RawMessage {
	p.mu.Lock()
	defer p.mu.Unlock()
	arrived := p.patches
	p.reading, p.patches = on, nil
	return arrived
}

// Close closes the page, as the end of the test does.
func (p *Page) Close() {
	_ = p.conn.Leave() // the socket may have ended already
	for range p.responses {
	}
}
