// Package replay holds what the Woven Canvas editor really sends, and plays it to servers as many
// users. It is the benchmarks' headline workload.
package replay

import (
	"bytes"
	"compress/gzip"
	"crypto/rand"
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
)

var (
	//go:embed one-user.jsonl.gz
	oneUser []byte
	//go:embed board500.json.gz
	board []byte
)

func unzip(zipped []byte) ([]byte, error) {
	r, err := gzip.NewReader(bytes.NewReader(zipped))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}

// Board returns a snapshot of 500 shapes that were drawn in the editor.
func Board() ([]byte, error) { return unzip(board) }

// Recording is the messages of one session.
type Recording []Message

// Message is a frame and the time at which it was sent.
type Message struct {
	Ms    int64
	Frame string
}

// OneUser returns what the editor sent during 53 seconds of one person's work.
func OneUser() (r Recording, err error) {
	text, err := unzip(oneUser)
	if err != nil {
		return nil, err
	}
	for line := range bytes.Lines(text) {
		var m Message
		if err := json.Unmarshal(line, &m); err != nil {
			return nil, err
		}
		r = append(r, m)
	}
	return r, nil
}

var uuids = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)

// NewUUID returns a random id of the kind that the editor makes.
func NewUUID() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // it never fails
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

// newIDs replaces each recorded id, always with the same new one.
type newIDs map[string]string

func (ids newIDs) of(id string) string {
	if ids[id] == "" {
		ids[id] = NewUUID()
	}
	return ids[id]
}

// WithNewIDs returns a recording that draws other shapes.
func (r Recording) WithNewIDs() (other Recording) {
	ids := newIDs{}
	for _, m := range r {
		other = append(other, Message{m.Ms, uuids.ReplaceAllStringFunc(m.Frame, ids.of)})
	}
	return other
}
