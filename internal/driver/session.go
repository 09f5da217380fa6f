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

// SessionBegan returns the start time encoded in a session id, or the zero time if there is none.
func SessionBegan(id string) time.Time {
	ms, _, ok := strings.Cut(strings.TrimPrefix(id, engine.HiddenMark), "-")
	n, err := strconv.ParseInt(ms, 36, 64)
	if !ok || err != nil {
		return time.Time{}
	}
	return time.UnixMilli(n)
}

// LeavesFor is a room.Session that can give a cause when it leaves. Other sessions leave with
// [engine.CauseClosed].
type LeavesFor interface{ LeaveFor(why engine.Cause) }
