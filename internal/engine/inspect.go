package engine

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/engine/rules"
)

// Document returns the room's document. The caller must not modify or retain it.
func (s *State) Document() *document.Handle { return s.handle }

// DocumentOf returns the document behind [State.Document]. The caller must not modify or retain it.
func DocumentOf(s *State) *document.Document { return s.doc }

// Version returns the room's current version.
func (s *State) Version() document.Version { return document.VersionOf(s.doc) }

// Memory estimates the memory used by the document with its indexes, and by presence, in bytes.
func (s *State) Memory() (document, presence int) {
	return s.doc.ResidentMemory(), s.presence.size + s.views.Memory()
}

// Sessions is the number of sessions.
func (s *State) Sessions() int { return len(s.roster.sessions) }

// Session returns a session's client and its own grant, over which a measure may take precedence. The grant omits the
// fields meant for the socket handler.
func (s *State) Session(id string) (client string, grant Grant, ok bool) {
	if x, ok := s.roster.sessions[id]; ok {
		return x.client.id, x.ownGrant(), true
	}
	return "", Grant{}, false
}

// Describe returns a session with the rights that it has at a time. The caller fills in its room and node.
func Describe(s *State, id string, now int64) (info SessionInfo, ok bool) {
	x := s.roster.sessions[id]
	if x == nil {
		return info, false
	}
	r := x.own
	if x.measure != nil && x.measure.Until > now {
		r = r.under(x.measure)
	}
	return SessionInfo{ID: id, Client: x.client.id, Subject: x.subject, Permission: r.Permission, Role: r.Role, Metadata: x.grant.Metadata}, true
}

// Changes returns the changes of the last Apply, in order. The caller may keep their Patches, but not
// the slice.
func (s *State) Changes() []document.Change { return s.doc.Journal.Changes() }

// DropResults lets go of the last event's effects and changes, which its driver has handled. After a restore they are
// twice the size of the document, and an idle room would keep them until its next event.
func DropResults(s *State) {
	clear(s.out.Effects)
	clear(s.doc.Journal.Changes())
}

// Violations returns the violations that the last event has had, and its author if there are any.
func Violations(s *State) (author string, found []rules.Violation) { return s.violator, s.violations }

// DocumentPatch is a change that has been applied to a document.
type DocumentPatch struct {
	Room      string
	Session   string // empty for a backend write
	Client    string
	Timestamp int64
	// Patches is the JSON list of patches, after the room's checks.
	Patches json.RawMessage
}

// Changed describes the document change made by an event that was just applied. If the event was a
// request, answer is its answer.
func (s *State) Changed(room string, e Event, answer *request.Answer) DocumentPatch {
	p := DocumentPatch{Room: room, Session: e.Session, Timestamp: s.doc.Timestamp()}
	if e.Request == nil {
		p.Client, _, _ = s.Session(e.Session)
		p.Patches = slices.Clone(e.Message.Document.Raw)
		return p
	}
	p.Client, p.Patches = cmp.Or(e.Request.Client, "server"), answer.Patches
	if p.Patches == nil { // the room was created or deleted
		m := document.Missed{Since: document.NoTimestamp}
		if e.Request.Kind.Unguarded() == request.AskDelete {
			m.Since = float64(s.doc.Timestamp() - 1)
		}
		entries, _ := s.doc.Components().AppendDiff([]byte("["), m)
		p.Patches = slices.Concat(entries, []byte("]"))
	}
	return p
}

// info describes the room.
func (s *State) info() meta.Info {
	i := s.doc.Info()
	i.Sessions = s.roster.visible()
	return i
}

// StoredInfo describes a room that is not in memory, and reports whether it exists from a backend's
// point of view.
func StoredInfo(s *document.Snapshot, sessions []SessionState) (meta.Info, bool) {
	i := document.InfoOf(s)
	for _, x := range sessions {
		if !IsHidden(x.ID) {
			i.Sessions++
		}
	}
	return i, isStored(document.RecordOf(s), s.Timestamp()) || i.Sessions > 0
}
