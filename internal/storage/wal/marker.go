package wal

import (
	"context"
	"path/filepath"
)

// marker is the number of the segment whose presence says that the log is whole. It is absent while the log lacks an
// unsaved change. For a folder it names the folder and the machine's boot, so that it is valid neither in a copy nor
// after a power cut.
const marker = 0

// The states that a marker's text begins with.
const (
	markedOpen   = "open"   // a process uses the log, or has crashed
	markedClosed = "closed" // the last process has synced and closed the log
)

// markerText returns the text of a marker that is written now.
func markerText(state string, of Segments) string {
	if f, ok := of.(*Folder); ok {
		if state == markedOpen {
			state += " " + bootID()
		}
		state += " " + fileID(filepath.Join(f.dir, lockName))
	}
	return state + "\n"
}

// isValidMarker reports whether a marker's text still proves that the log is whole.
func isValidMarker(text string, of Segments) bool {
	if text == markerText(markedClosed, of) {
		return true
	}
	if _, inFolder := of.(*Folder); inFolder && bootID() == "" {
		return false // a power cut cannot be ruled out
	}
	return text == markerText(markedOpen, of)
}

// mark writes the marker, unless the log lacks an unsaved change or is in doubt. It ends a folder's failure.
func (l *Log) mark(ctx context.Context, state string) error {
	l.marking.Lock()
	defer l.marking.Unlock()
	l.mu.Lock()
	incomplete := len(l.missed) > 0
	l.mu.Unlock()
	if incomplete {
		return nil
	}
	// In a copy, the rooms may be older or newer than the log knows. A replay after another crash must still expect that.
	inDoubt := l.folder != nil && !l.tails.Whole && len(l.tails.Rooms()) > 0
	var text []byte
	if !inDoubt {
		text = []byte(markerText(state, l.config.Segments))
	}
	err := l.config.Segments.Replace(ctx, marker, text)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.marked = err == nil && text != nil
	switch {
	case l.folder == nil: // a database's failure depends only on its commits
	case l.diskFull: // the failure lasts until the ballast fits
	case err != nil:
		l.failLocked(err)
	default:
		l.failure = nil
	}
	return err
}
