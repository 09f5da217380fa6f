package clientview

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/wire"
)

// View is the room's model of what one session's client shows. For a message, the engine calls Receive and then
// Prepare. After the commit it calls Acknowledged for a patch, or CatchUp and CaughtUp for a reconnect. The correction
// of a refused edit passes through Amend or AmendResync.
type View struct {
	room    *Room
	session Session

	inFlight    inFlight
	pending     pending
	agreed      float64               // the timestamp after which its last diff began
	stale       bool                  // the client reconnected with stale deltas
	arrival     arrival               // while the client may have yet to show its diff
	diffArrived int64                 // the time by which it has that diff
	selection   *selection            // nil until it is needed
	rejected    map[uint64]repetition // by the hash of a key
}

// Session is what a view needs to know of its session.
type Session interface {
	// QuotedClient returns the client's id as JSON.
	QuotedClient() []byte
	MayWrite() bool
	// PresenceKeys yields the presence keys that the session has announced.
	PresenceKeys() iter.Seq[string]
	// OverAllowance reports whether the session has been sent too many corrections.
	OverAllowance() bool
	// InlineDiffsLeft returns how many more reconnects of the session may scan the document. It may be negative.
	InlineDiffsLeft() int
}

// Join returns the view for a new session. Only a visible session is sent follow-ups.
func (r *Room) Join(s Session, visible bool) *View {
	v := &View{room: r, session: s}
	if v.markFlushed(); visible {
		r.visible[v] = true
	}
	return v
}

// Leave releases the view.
func (v *View) Leave() {
	if v == nil {
		return
	}
	v.setArrival(settled)
	if delete(v.room.visible, v); v.selection != nil {
		v.room.selectionSize -= v.selection.size
	}
}

// Receive looks at a message as it arrived. It returns the withheld deletions that the client can now take, which the
// engine sends as a correction after its answer.
func (v *View) Receive(w *patch.Write) (released wire.ComponentPatches) {
	if v == nil {
		return nil
	}
	if v.room.unmarkDangling(w); w.Kind == wire.Reconnect {
		v.pending.noteOffline(&wire.List{Patches: slices.Concat(w.Document.Patches, w.Correct.Patches)})
	}
	if v.selection == nil && !w.ReadOnly {
		return nil
	}
	return v.trackSelection(&w.Presence)
}

// Prepare looks at a write before the rules do. It adds the corrections that were waiting for this write, and may
// remove stale deltas and a reader's loops. It returns false if the session needs corrections beyond its allowance.
func (v *View) Prepare(w *patch.Write) (ok bool) {
	if v == nil {
		return true
	}
	switch w.Origin {
	case patch.Edit:
		v.pending.flushInto(v.room.doc, w)
		if v.room.RolesEnforced {
			v.findUnchanged(w)
		}
		if v.stale {
			if v.session.OverAllowance() {
				return false
			}
			dropStaleDeltas(v.room.doc, w)
		}
	case patch.Offline:
		v.findRecreated(w)
		v.deferOfflineLinks(w)
		v.stale = dropStaleDeltas(v.room.doc, w)
	case patch.Reader:
		v.pending.flushInto(v.room.doc, w)
		v.dropLoops(w)
	case patch.Answer:
		for _, p := range patch.Entries(&w.Document) {
			v.findIgnored(p)
		}
		v.findIgnoredLinks(&w.Document)
	}
	return true
}

// Loops notes an entry that was refused because its component is read-only for the client. It reports whether the
// client is in a loop, in which case the entry must be neither corrected nor reported.
func (v *View) Loops(p *wire.ComponentPatch) bool {
	return v != nil && v.countRejected(p) >= loopThreshold
}

// Acknowledged notes that a patch has got its ack, and returns the echo to send, if any.
func (v *View) Acknowledged(w *patch.Write) document.Parts {
	if v == nil {
		return nil
	}
	if !patch.AnswersResync(w.Message) { // an answer leaves the client's buffer as it is
		v.markFlushed()
		if v.room.Now >= v.diffArrived {
			v.setArrival(settled)
		}
	} else if v.pending.offline != nil && !w.ReadOnly {
		v.deferCorrections(w)
	}
	if v.room.echoes == nil {
		return nil
	}
	return v.echo(w)
}

// CatchUp notes that a reconnecting client is about to be sent the changes that it has missed. agreed is the timestamp
// up to which it agrees with the room. CatchUp returns the keys to send as updates, and whether the diff needs [AppendLinks].
func (v *View) CatchUp(w *patch.Write, agreed float64) (asUpdates map[string]bool, links bool) {
	if v == nil {
		return nil, false
	}
	if v.markFlushed(); v.isReturningBrowser(agreed) { // the buffer may hold edits from before the client lost its socket
		v.inFlight.flushedUpto, v.inFlight.flushedAt = int64(min(agreed, float64(v.room.before))), 0
	}
	if timestamp := v.room.doc.Timestamp(); timestamp != v.room.before {
		v.inFlight.offlineEdits = timestamp
	}
	return v.room.asUpdates, v.isReturningBrowser(agreed) && w.Since > 0
}

// CaughtUp notes that a reconnecting client has been sent its diff and its corrections, and returns one more patch
// to send, if any.
func (v *View) CaughtUp(w *patch.Write, agreed float64) document.Parts {
	if v == nil {
		return nil
	}
	v.deferCorrections(w)
	if v.room.visible[v] && w.LastTimestamp > 0 {
		v.setArrival(returning)
	} else if v.room.visible[v] {
		v.setArrival(visiting)
	}
	v.agreed, v.diffArrived = agreed, v.room.Now+maxLatency
	if !v.isReturningBrowser(agreed) || v.session.InlineDiffsLeft() < 0 {
		return nil
	}
	return v.room.danglingAfter(v.room.doc.Components().OnSlabsAfter(w.Since))
}

// isReturningBrowser reports whether a reconnecting session is a browser that already has a state of the room.
func (v *View) isReturningBrowser(agreed float64) bool { return agreed > 0 && v.room.visible[v] }

// Amend turns a correction into the patches to send, which may be none. refused has the entries that are corrected.
func (v *View) Amend(w *patch.Write, refused *wire.List, parts document.Parts) []document.Parts {
	if v == nil {
		return v.complete(w.ID, parts, nil)
	}
	for i, part := range parts {
		if c := v.room.doc.Live([]byte(part.Key)); v.room.needsMigration(c) {
			parts[i] = c
		} else if c != nil && part.IsWhole() && (v.room.asUpdates[part.Key] || w.From(patch.Answer) && v.pending.updatesSingleton(part.Key)) {
			parts[i] = c.AsUpdate()
		}
	}
	parts = slices.DeleteFunc(parts, func(c *document.Component) bool { return !c.IsLive() && v.withhold(c.Key) })
	return v.complete(w.ID, parts, refusedDeletions(v.room.doc, refused))
}

// AmendResync is Amend for the correction of an answer to a resync. edits has the client's own edits in the answer.
func (v *View) AmendResync(edits wire.ComponentPatches, parts document.Parts) []document.Parts {
	if v == nil {
		return v.complete(nil, parts, nil)
	}
	regained := maps.Clone(v.pending.relinked) // the answer may have brought links to them
	if regained == nil && !v.room.Old.MixesWorkarounds() {
		regained, v.pending.flushed = v.pending.flushed, nil
	}
	for _, c := range parts {
		if c.IsWhole() {
			regained = patch.WithEntity(regained, c.Key)
		}
	}
	if v.pending.deferAnswered(parts); parts != nil {
		v.pending.add(edits, false)
	}
	v.dropEchoesOfWhole(parts)
	return v.complete(nil, parts, regained)
}

// Remind returns the pending corrections for a client that has sent no patch since its reconnect.
func (v *View) Remind() []document.Parts {
	if v == nil || v.session.OverAllowance() {
		return nil
	}
	parts, whole := v.reminder()
	return v.complete(nil, parts, whole)
}

// SentAll notes that the client is being sent the whole document.
func (v *View) SentAll() {
	if v != nil {
		v.inFlight.allArrived, v.inFlight.lastArrival = v.room.Now+maxLatency, v.room.Now+maxLatency
	}
}

// complete returns a correction together with the links that it affects, and notes that all of it is being sent.
// regained has the entities that the client may get back. messageID is that of the message being answered, or nil.
func (v *View) complete(messageID []byte, parts document.Parts, regained map[string]bool) []document.Parts {
	if len(parts) == 0 && regained == nil {
		return nil
	}
	if v == nil {
		return []document.Parts{parts}
	}
	r := v.room
	dangling := r.danglingAfter(slices.Values(parts))
	patches := slices.DeleteFunc([]document.Parts{parts, linksTo(r.doc, regained, r.doc.Timestamp()), dangling}, func(p document.Parts) bool { return len(p) == 0 })
	if v.pending.relink(regained); len(patches) == 0 {
		return nil
	}
	all := slices.Concat(patches...)
	if v.isBuffered(messageID) {
		for _, c := range all {
			if c.IsLive() && c.IsWhole() {
				r.noteSentWhole(c.Key)
			}
		}
	}
	if v.session.MayWrite() {
		v.inFlight.markSent(r.Now, all)
	}
	return patches
}

// needsMigration reports whether the rules know that c, which may be nil, is of an older schema version. A client
// migrates only a whole component, and would show the old values of an update as they are.
func (r *Room) needsMigration(c *document.Component) bool {
	if c == nil || r.Rules == nil || len(r.Rules.Latest) == 0 {
		return false
	}
	latest, migrates := r.Rules.Latest[c.Key[strings.IndexByte(c.Key, '/')+1:]]
	return migrates && r.doc.Value(c, []byte(patch.VersionName)).Raw() != latest
}

// Checkpoint is the part of a view that survives a change of the room's owner.
type Checkpoint struct {
	Selection              *Holds
	Pending                []string
	PendingAll, Stale      bool
	FlushedUpto, FlushedAt int64
}

// Checkpoint returns the view's lasting state.
func (v *View) Checkpoint() Checkpoint {
	if v == nil {
		return Checkpoint{}
	}
	return Checkpoint{v.selection.checkpoint(), v.pending.keys, v.pending.all, v.stale, v.inFlight.flushedUpto, v.inFlight.flushedAt}
}

// Restore gives a new view the state of a checkpoint.
func (v *View) Restore(c Checkpoint) {
	if v != nil {
		v.selection, v.stale = restoreSelection(c.Selection, &v.room.selectionSize), c.Stale
		v.pending, v.inFlight = pending{keys: c.Pending, all: c.PendingAll}, inFlight{flushedUpto: c.FlushedUpto, flushedAt: c.FlushedAt}
	}
}
