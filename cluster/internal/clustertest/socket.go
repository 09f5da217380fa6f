package clustertest

import (
	"slices"
	"sync"

	"github.com/weftsync/weft/internal/wire"
)

// RecordingSocket is a socket that records what it receives. The zero value is ready to use.
type RecordingSocket struct {
	mu  sync.Mutex
	got []string
}

// Send records the frame's text.
func (e *RecordingSocket) Send(f wire.Frame) { e.note(string(f.Text())) }

// Close records the reason, prefixed with "closed: ".
func (e *RecordingSocket) Close(c wire.Close) { e.note("closed: " + c.Reason) }

func (e *RecordingSocket) note(what string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.got = append(e.got, what)
}

// Recorded returns everything recorded so far.
func (e *RecordingSocket) Recorded() []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.got)
}
