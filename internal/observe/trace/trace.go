// Package trace lets an operator watch a room's frames: their kind, size, direction and time, but
// never their content. While no room is watched, it costs one atomic load per frame.
package trace

import (
	"maps"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Way is the direction of a frame.
type Way string

// Frame directions.
const (
	In  Way = "in"  // from a client
	Out Way = "out" // to a client
	Log Way = "log" // into the log that the nodes of a cluster share
)

// Frame describes a traced frame.
type Frame struct {
	Time    time.Time `json:"time"`
	Node    string    `json:"node"`
	Session string    `json:"session"`
	Way     Way       `json:"way"`
	Kind    string    `json:"kind"` // the message type; empty if unknown
	Size    int       `json:"size"` // bytes
	// LeftOut is the number of frames dropped before this one because there were too many.
	LeftOut int `json:"leftOut,omitempty"`
}

const (
	// watchDuration is how long frames are recorded after a call to Look.
	watchDuration = 5 * time.Second
	// MaxRooms is how many rooms can be watched at once, and maxFrames how many frames are buffered
	// per room.
	MaxRooms  = 10
	maxFrames = 1000
	// head is how much of a message is searched for its type.
	head = 200
)

// Tracer records the frames of watched rooms. The zero value is ready to use. It is safe for
// concurrent use.
type Tracer struct {
	on atomic.Bool // rooms is not empty

	mu    sync.Mutex
	rooms map[string]*watchedRoom
	used  int // lower frame numbers may have been used by rooms no longer watched
}

// watchedRoom is a watched room.
type watchedRoom struct {
	until  time.Time
	frames []Frame // the most recent frames
	first  int     // the number of frames[0]
	began  int     // the number of the first frame recorded
}

func (t *Tracer) unwatch(room string) {
	l := t.rooms[room]
	t.used = max(t.used, l.first+len(l.frames))
	delete(t.rooms, room)
}

// Look turns on recording of a room's frames for a while. It returns false if too many rooms are
// being watched.
func (t *Tracer) Look(room string) bool {
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, l := range t.rooms {
		if now.After(l.until) {
			t.unwatch(id)
		}
	}
	l := t.rooms[room]
	if l == nil {
		if len(t.rooms) >= MaxRooms {
			return false
		}
		if t.rooms == nil {
			t.rooms = map[string]*watchedRoom{}
		}
		l = &watchedRoom{first: t.used, began: t.used}
		t.rooms[room] = l
	}
	l.until = now.Add(watchDuration)
	t.on.Store(true)
	return true
}

var typeOf = regexp.MustCompile(`"type"\s*:\s*"([A-Za-z-]{1,30})"`)

// Note records a frame if its room is being watched.
func (t *Tracer) Note(room, session string, way Way, text []byte) {
	if t.on.Load() {
		t.note(room, session, way, text, len(text))
	}
}

// NoteSent is [Tracer.Note] for an outgoing frame, of which it needs only the beginning.
func (t *Tracer) NoteSent(room, session string, beginning []byte, size int) {
	if t.on.Load() {
		t.note(room, session, Out, beginning, size)
	}
}

func (t *Tracer) note(room, session string, way Way, text []byte, size int) {
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	l := t.rooms[room]
	switch {
	case l == nil:
		return
	case now.After(l.until):
		t.unwatch(room)
		t.on.Store(len(t.rooms) > 0)
		return
	case len(l.frames) >= maxFrames:
		l.frames = slices.Delete(l.frames, 0, maxFrames/10)
		l.first += maxFrames / 10
	}
	f := Frame{Time: now.UTC(), Session: session, Way: way, Size: size}
	if m := typeOf.FindSubmatch(text[:min(len(text), head)]); m != nil {
		f.Kind = string(m[1])
	}
	l.frames = append(l.frames, f)
}

// Frames returns a room's frames starting at number from, and the number of the next frame. A
// negative from starts at the next frame.
func (t *Tracer) Frames(room string, from int) (frames []Frame, next int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	l := t.rooms[room]
	if l == nil {
		return nil, max(0, from)
	}
	next = l.first + len(l.frames)
	if from < 0 || from >= next {
		return nil, next
	}
	frames = slices.Clone(l.frames[max(0, from-l.first):])
	frames[0].LeftOut = max(0, l.first-max(from, l.began))
	return frames, next
}

// Rooms lists the watched rooms.
func (t *Tracer) Rooms() []string {
	if !t.on.Load() {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Collect(maps.Keys(t.rooms))
}
