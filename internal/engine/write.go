package engine

import (
	"slices"

	"github.com/weftsync/weft/internal/rules"
	"github.com/weftsync/weft/room/protocol"
)

// origin says where a write comes from. Several can be combined.
type origin uint8

const (
	fromEdit    origin = 1 << iota // a page's patch
	fromOffline                    // the edits in a page's reconnect
	fromAnswer                     // what the room takes of a page's answer to a resync
	fromReader                     // a read-only page's patch, which is never applied
	fromBackend                    // a write, restore, revert or import
	fromArchive                    // what the room had accepted and then lost

	fromPage     = fromEdit | fromOffline | fromAnswer
	fromAnywhere = fromPage | fromBackend | fromArchive
)

// write is an attempt to change a room. The package's documentation describes its path.
type write struct {
	// Message has the patches, which the checks change in place, and the components to correct.
	*protocol.Message
	origin origin
	limits *Limits
	now    int64

	id     string   // of the session, if there is one
	by     *session // nil unless it comes from a page
	client string   // whom a backend's write is attributed to
	size   int      // of a page's document patches as they came, in bytes
	// restores means that it puts back earlier work; see [Limits.holds]. A dryRun is always rolled back.
	restores, dryRun bool
	cures            bool    // it repairs the room; see [State.cure]
	since            float64 // how far a reconnecting page agrees with the room

	reads bool        // the page may not write
	role  *rules.Role // nil unless the page's role restricts it
	// author is that of its new entities, or empty. authors has those that it brings, which replace the
	// room's, and after the checks also those of its new components.
	author    string
	authors   authorship
	reassigns bool // it has brought some

	verdict
}

// verdict is what the checks have found, besides what they have changed in the message.
type verdict struct {
	// refusal, unless it is nil, says why nothing is applied. It closes a session.
	refusal *protocol.Close
	// dropped has the fields that were left out or replaced, with what the page shows if the room lacks one, and crossed those that are echoed.
	dropped, crossed protocol.ComponentPatches
	// found has the violations of rules, and unborn counts the entities that were left out.
	found  []rules.Violation
	unborn int
	// revived has the entities that it brings back.
	revived map[string]bool
	// updated has the components that a reconnecting page must get as updates; see [State.noteUpdated].
	updated map[string]bool
	// whole has the components that all pages must get whole; see [State.asUpdates].
	whole []string
}

// checks is all that happens to a write before it is applied, in order. Some are only for rooms with rules.
var checks = [...]struct {
	origins origin
	since   edition
	ruled   bool
	run     func(*State, *write)
}{
	{fromOffline, edition2, false, (*State).dropErased},
	{fromEdit, edition2, false, (*State).dropVoid},
	{fromEdit | fromOffline, edition3, false, (*State).takeRefused},
	{fromEdit | fromOffline, edition2, false, (*State).noteOwn},
	{fromAnywhere, edition2, false, (*State).keepSingletons},
	{fromBackend, edition2, false, (*State).asUpdates},
	{fromEdit | fromReader, edition1, false, (*State).askOwed},
	{fromOffline, edition1, false, (*State).noteUpdated},
	{fromOffline, edition1, false, (*State).oweLinks},
	{fromEdit | fromOffline, edition1, false, (*State).dropStale},
	{fromPage, edition3, true, (*State).obeyRole},
	{fromPage, edition3, true, (*State).keepPresenceApart},
	{fromEdit | fromOffline, edition3, true, (*State).noteFounded},
	{fromReader, edition3, true, (*State).dropInsisted},
	{fromPage | fromBackend, edition3, true, (*State).limitEntities},
	{fromPage, edition3, true, (*State).limitPresence},
	{fromAnywhere, edition3, true, (*State).breakCycles},
	{fromEdit, edition1, false, (*State).noteCrossed},
	{fromAnywhere, edition1, false, (*State).noteRevived},
	{fromAnywhere, edition1, false, (*State).noteRewritten},
	{fromAnywhere, edition3, true, (*State).noteLoose},
	{fromAnywhere, edition3, false, (*State).noteAuthors},
}

// check gives a write its verdict.
func (s *State) check(w *write) {
	if !w.limits.has(edition3) {
		w.authors = nil
	}
	for i := range checks {
		if c := &checks[i]; c.origins&w.origin != 0 && w.limits.has(c.since) && (!c.ruled || w.limits.rules != nil) {
			c.run(s, w)
		}
	}
	if w.found != nil {
		s.judgeViolations(w)
	}
}

// take checks a write and applies what is left of it. It reports whether the room has accepted it.
func (s *State) take(w *write) bool {
	s.check(w)
	return s.commit(w)
}

// part returns a write with the same writer and other patches. What it creates is nobody's, since a page's
// answer does not say whose it was.
func (w *write) part(from origin, patch protocol.ComponentPatches) *write {
	part := &write{Message: new(protocol.Message), origin: from, limits: w.limits, now: w.now, id: w.id, by: w.by, role: w.role}
	part.Document = *listOf(slices.Clone(patch)) // checks remove entries in place
	part.Document.Raw = encodePatches(part.Document.Patches)
	return part
}

// edit takes a backend's list of patches as w. It reports whether the room has accepted them.
func (s *State) edit(a *Answer, w *write, patches []byte) bool {
	m, err := ParsePatches(patches, noLimits)
	if err != nil {
		a.Refused, a.Detail = "bad patch", err.Error()
		return false
	}
	w.Message, w.origin = m, fromBackend
	taken := s.take(w)
	if w.found != nil && !w.limits.rules.Report {
		a.Violations.Add(w.found, 0)
	}
	if !taken {
		if a.Refused, a.Detail = "too large", w.refusal.Reason; a.Violations.Items != nil && !w.restores {
			a.Refused = breaksRules
		}
		return false
	}
	if !w.dryRun {
		a.Patches = m.Document.RawOrNil()
	}
	return true
}
