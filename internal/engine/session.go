package engine

import (
	"cmp"
	"encoding/json"
	"iter"
	"strings"

	"github.com/weftsync/weft/internal/engine/clientview"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/resync"
	"github.com/weftsync/weft/internal/engine/reword"
	"github.com/weftsync/weft/internal/wire"
)

// session is one socket in a room.
type session struct {
	id      string
	room    *State
	client  *client
	grant   granted // in effect
	subject string  // the author of its edits; see [AuthorOf]. Only a new token changes it.

	own     rights        // from its token, or from a change of this session alone
	measure *meta.Measure // the grant to its subject, or nil

	// presenceKeys has the presence keys that the session has announced. It is tracked only while the client
	// has several sessions; nil means all keys.
	presenceKeys map[string]bool
	view         *clientview.View // nil if the session needs no workarounds
	resync       *resync.Pending  // nil unless the session has yet to answer a resync
	erasure      reword.ErasureFilter
	module       bool // the client has announced the browser module
	halted       bool // an earlier owner has closed that module's session

	diffs              int   // the number of catch-up diffs so far; see maxInlineDiffs
	awaitsFirstMessage bool  // the client has sent nothing yet, so it has not caught up
	excessBytes        int   // of corrections beyond the session's allowance; see allowanceFactor
	cause              Cause // why the room itself has closed the session
	suppressed         bool  // the notice of its join was suppressed
}

// The exported methods make a session a [clientview.Session].

func (x *session) QuotedClient() []byte { return x.client.quoted }
func (x *session) MayWrite() bool       { return x.grant.Permission == ReadWrite }
func (x *session) OverAllowance() bool  { return x.excessBytes > maxExcess }
func (x *session) InlineDiffsLeft() int { return maxInlineDiffs - x.diffs }

func (x *session) PresenceKeys() iter.Seq[string] {
	return func(yield func(string) bool) {
		for c := range x.client.components().Live() {
			if (x.presenceKeys == nil || x.presenceKeys[c.Key]) && !yield(c.Key) {
				return
			}
		}
	}
}

// viewOrNil returns the view of x, which may be nil.
func (x *session) viewOrNil() *clientview.View {
	if x == nil {
		return nil
	}
	return x.view
}

func (x *session) send(f wire.Frame) { x.room.out.Send(x.id, f) }

// close has the session's socket closed. The session stays in the room until its Leave event.
func (x *session) close(why wire.Close) {
	x.cause = cmp.Or(x.cause, CauseLimit)
	x.room.out.Close(x.id, why)
}

// SessionInfo describes a session.
type SessionInfo struct {
	Room       string          `json:"-"`
	ID         string          `json:"sessionId"`
	Client     string          `json:"clientId"`
	Subject    string          `json:"subject,omitempty"`
	Permission Permission      `json:"permissions"`
	Role       string          `json:"role,omitempty"`
	Metadata   json.RawMessage `json:"metadata,omitempty"`
	Node       string          `json:"node,omitempty"` // node holding the socket; empty if there is only one
}

// Hidden reports whether clients neither see nor count the session; see [IsHidden].
func (i SessionInfo) Hidden() bool { return IsHidden(i.ID) }

func (x *session) info() *SessionInfo {
	return &SessionInfo{ID: x.id, Client: x.client.id, Subject: x.subject, Permission: x.grant.Permission, Role: x.grant.Role, Metadata: x.grant.Metadata}
}

// ownGrant returns the session's grant without the measure about its subject.
func (x *session) ownGrant() Grant {
	return Grant{Permission: x.own.Permission, Metadata: x.grant.Metadata, Role: x.own.Role}
}

// HiddenMark begins the id of a session that clients neither see nor count.
const HiddenMark = "."

// IsHidden reports whether a session's id begins with [HiddenMark].
func IsHidden(session string) bool { return strings.HasPrefix(session, HiddenMark) }

// AgentMark ends the id of a session through which a backend shows presence.
const AgentMark = ".presence"

// IsBackend reports whether a session is a backend's, which roles do not bind.
func IsBackend(session string) bool {
	return IsHidden(session) || strings.HasSuffix(session, AgentMark)
}
