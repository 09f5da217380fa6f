package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/rand"
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

// oneUser is what the Woven Canvas editor sent during 53 seconds of one person's work.
//
//go:embed one-user.jsonl.gz
var oneUser []byte

func unzip(zipped []byte) ([]byte, error) {
	r, err := gzip.NewReader(bytes.NewReader(zipped))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}

// recording is the messages of one session.
type recording []message

type message struct {
	Ms    int64
	Frame string
}

func readRecording() (r recording, err error) {
	text, err := unzip(oneUser)
	if err != nil {
		return nil, err
	}
	for line := range bytes.Lines(text) {
		var m message
		if err := json.Unmarshal(line, &m); err != nil {
			return nil, err
		}
		r = append(r, m)
	}
	return r, nil
}

var uuids = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)

func newUUID() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // it never fails
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

// withNewIDs returns a recording that draws other shapes.
func (r recording) withNewIDs() (other recording) {
	ids := map[string]string{}
	for _, m := range r {
		other = append(other, message{m.Ms, uuids.ReplaceAllStringFunc(m.Frame, func(id string) string {
			if ids[id] == "" {
				ids[id] = newUUID()
			}
			return ids[id]
		})})
	}
	return other
}

type silentSocket struct{}

func (silentSocket) Send(protocol.Frame)  {}
func (silentSocket) Close(protocol.Close) {}

// play sends the recording, up to a number of edits, as a new client of a new user. It does not wait between
// messages, but saves the room whenever the interval would have. It returns the number of edits.
func (r recording) play(ctx context.Context, rooms *room.Manager, id string, interval time.Duration, most int64) (edits int64, err error) {
	grant := room.Grant{Permission: room.ReadWrite, Metadata: fmt.Appendf(nil, `{"subject":%q}`, newUUID())}
	session, err := rooms.Connect(ctx, id, room.ConnectOptions{Socket: silentSocket{}, Client: newUUID(), Grant: grant})
	if err != nil {
		return 0, err
	}
	defer session.Leave()
	before, err := rooms.Info(ctx, id)
	if err != nil {
		return 0, err
	}
	var due int64 // 0 while everything is saved
	for _, m := range r {
		if edits == most {
			break
		}
		if due != 0 && m.Ms >= due {
			if due, err = 0, rooms.Flush(ctx, id); err != nil {
				return 0, err
			}
		}
		session.Receive([]byte(m.Frame))
		if strings.Contains(m.Frame, `"documentPatches"`) {
			if edits++; due == 0 {
				due = m.Ms + interval.Milliseconds()
			}
		}
	}
	after, err := rooms.Info(ctx, id)
	if err != nil {
		return 0, err
	}
	if applied := after.Timestamp - before.Timestamp; applied != edits {
		return 0, fmt.Errorf("the room applied %d of %d edits", applied, edits)
	}
	return edits, rooms.Flush(ctx, id)
}
