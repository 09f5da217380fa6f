package engine

import (
	"slices"

	"github.com/weftsync/weft/internal/engine/clientview"
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/output"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/wire"
)

// A correction is the room's state of components that a client has tried to change without success. The client has
// applied its edit already, and would otherwise show the edit permanently. A short message can require a long
// correction, so each session has an allowance.

const (
	// allowanceFactor is the allowance for a correction, as a multiple of the size of the patches that
	// prompted it.
	allowanceFactor = output.Factor
	// A session that exceeds its allowance by maxExcessForWhole bytes gets only the fields it names, not
	// whole components. Beyond maxExcess it must reconnect to get further corrections.
	maxExcessForWhole, maxExcess = 1 << 20, 4 << 20
)

// closeOverAllowance is sent before the ack, so the client retransmits its message and gets the
// correction then.
var closeOverAllowance = wire.Close{Code: wire.CodeTryLater, Reason: "too much of the document was requested"}

// closeIfOverAllowance closes the session if its write calls for corrections that it may no longer be sent.
func (x *session) closeIfOverAllowance(w *write) (closed bool) {
	closed = x.OverAllowance() && (len(w.Correct.Patches) > 0 || w.CorrectFields != nil || w.ReadOnly && len(w.Document.Patches) > 0)
	if closed {
		x.close(closeOverAllowance)
	}
	return closed
}

// charge counts the bytes of a correction against the allowance for the bytes that have prompted it.
func (x *session) charge(sent, prompted int) {
	x.excessBytes = max(0, x.excessBytes+sent-allowanceFactor*prompted)
}

// correct sends the corrections that a write calls for.
func (x *session) correct(w *write) {
	if w.ReadOnly && len(w.Document.Patches) > 0 {
		x.correctNamed(w, &w.Document, nil, w.size)
	}
	if len(w.Correct.Patches) > 0 || w.CorrectFields != nil {
		x.correctNamed(w, &w.Correct, w.CorrectFields, max(len(w.Correct.Raw), w.size))
	}
	if w.Kind == wire.Patch {
		x.resendWithoutTimestamp(w.voidDeletions)
	}
}

// correctNamed corrects the components that l names, and single fields of other components. Sending those components
// whole would reset another of their fields that the client is still editing.
func (x *session) correctNamed(w *write, l *wire.List, fields wire.ComponentPatches, prompted int) {
	parts := document.Named(x.room.doc, l, x.excessBytes <= maxExcessForWhole)
	if fields != nil {
		named := patch.Keys(l)
		fields = slices.DeleteFunc(slices.Clone(fields), func(p wire.ComponentPatch) bool { return named[string(p.Key)] })
		parts = append(parts, document.NamedFields(x.room.doc, fields)...)
	}
	if patches := x.view.Amend(&w.Write, l, parts); patches != nil {
		x.sendRefused(x.view.ForgetRefused(&w.Write, patches), prompted)
	}
}

// remind sends an idle client its pending corrections.
func (x *session) remind() { x.sendRefused(x.view.Remind(), 0) }

// sendRefused sends the correction of refused edits. Once clients have resent lost changes, a correction may delete a component
// that the room has only lost.
func (x *session) sendRefused(patches []document.Parts, prompted int) {
	if x.charge(x.sendCorrection(patches), prompted); len(x.room.doc.Record().Fills) > 0 {
		x.resendWithoutTimestamp(slices.Concat(patches...))
	}
}

// sendCorrection sends patches as one message, unless there are none, and returns their size.
func (x *session) sendCorrection(patches []document.Parts) (size int) {
	if patches == nil {
		return 0
	}
	d := output.Correction(x.room.doc.Timestamp(), patches...)
	if !output.IsSmall(d) {
		x.room.doc.Freeze()
	}
	x.room.out.SendDiff(x.id, d)
	return d.Size()
}

// sendParts builds and sends one patch at once, unless it is nil.
func (x *session) sendParts(parts document.Parts) {
	if parts != nil {
		x.send(output.Correction(x.room.doc.Timestamp(), parts).Frame())
	}
}

// sendLastCorrections follows the answer to a message. It sends the whole document if the write calls for that, the
// withheld deletions that the message has released, and the presence of other clients that it has tried to change.
func (x *session) sendLastCorrections(w *write, released wire.ComponentPatches, foreign document.Parts) {
	if w.CorrectAll && w.Kind == wire.Patch { // a client would ignore the document after a reconnect
		x.sendDocument()
	}
	if released != nil {
		x.correctNamed(w, patch.ListOf(released), nil, 0)
	}
	switch {
	case foreign == nil:
	case x.OverAllowance():
		x.close(closeOverAllowance) // the client gets all presence when it joins again
	default:
		d := x.room.presence.diff(foreign)
		x.charge(d.Size(), len(w.Presence.Raw))
		x.room.out.SendDiff(x.id, d)
	}
}

// sendFollowUp sends a follow-up to the sessions that need workarounds. Hidden sessions are left out, because to a
// change stream a follow-up would look like a change. So are sessions without a message: their diff is yet to come, and a follow-up
// could replace a lost deletion that they have yet to supply. writer may be nil.
func (s *State) sendFollowUp(f clientview.FollowUp, writer *session) {
	frame, except := output.Correction(s.doc.Timestamp(), f.Parts).Frame(), ""
	if !s.out.Quota.Covers(frame.Len()) {
		return
	}
	if writer != nil && f.ExceptWriter {
		except = writer.id
	}
	if writer != nil && f.Prompted > 0 {
		writer.charge(frame.Len(), f.Prompted)
	}
	receivers := slices.DeleteFunc(s.roster.sorted(), func(x *session) bool { return x.view == nil || IsHidden(x.id) || x.awaitsFirstMessage })
	if len(receivers) == len(s.roster.sessions) {
		s.out.Broadcast(except, frame)
		return
	}
	var ids []string
	for _, x := range receivers {
		if x.id != except {
			ids = append(ids, x.id)
		}
	}
	s.out.Multicast(ids, frame)
}
