package driver

import (
	"crypto/rand"
	"strconv"
	"strings"
	"time"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/wire"
)

// ClosesGently is a room.Socket that can let a client finish sending. CloseGently is like Close, but
// keeps reading until the client replies, for a few seconds at most, and only then removes the
// session. It is for clients that will reconnect elsewhere: the published client loses edits it
// sent just before receiving the close if other clients were also editing.
type ClosesGently interface{ CloseGently(c wire.Close) }

// NewSessionID returns a unique session id that encodes the start time; see [SessionBegan].
func NewSessionID() string {
	return strconv.FormatInt(time.Now().UnixMilli(), 36) + "-" + strings.ToLower(rand.Text()[:20])
}

// NewHiddenSessionID is like NewSessionID, but for a session that clients do not count, such as a
// program observing the room. The flag is part of the id, so it applies wherever the id is used. A
// hidden read-only session receives membership updates as messages of type "sessions", and the subject
// of a change in a message of type "author" before it.
func NewHiddenSessionID() string { return engine.HiddenMark + NewSessionID() }

// DeflatingMark ends the id of a session whose socket can send frames from a [wire.Deflater]. The id is all that a room's owner
// knows of a socket, and an owner of release 0.10 ignores the mark.
const DeflatingMark = "-z"

// Deflates reports whether a session's id has the [DeflatingMark].
func Deflates(session string) bool { return strings.HasSuffix(session, DeflatingMark) }

// SessionBegan returns the start time encoded in a session id, or the zero time if there is none.
func SessionBegan(id string) time.Time {
	ms, _, ok := strings.Cut(strings.TrimPrefix(id, engine.HiddenMark), "-")
	n, err := strconv.ParseInt(ms, 36, 64)
	if !ok || err != nil {
		return time.Time{}
	}
	return time.UnixMilli(n)
}

// Settles is a room.Session whose acks may wait a moment for the write-ahead log. Settle passes them to the socket, which is about
// to be closed: its client would send those edits again, over later work. It must not be called from the socket's Send or Close.
type Settles interface{ Settle() }

// LeavesFor is a room.Session that can give a cause when it leaves. Other sessions leave with
// [engine.CauseClosed].
type LeavesFor interface{ LeaveFor(why engine.Cause) }
