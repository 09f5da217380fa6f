package engine

import "github.com/weftsync/weft/room/protocol"

// A plain field takes time in proportion to its bytes, and a deletion to what it frees. A buffer
// delta can take far more: each short run may rewrite a chunk, and a string is first split into
// characters. So deltas are charged in steps, of about one chunk rewrite each, as they are applied.
// Steps depend only on the message and the document's content, never on a clock or on what is
// cached, so every node of a cluster refuses the same messages.
const (
	// maxSteps is the limit for a message's document patches, and again for its presence.
	maxSteps      = 1 << 21
	stepsPerDelta = 4
	unitsPerStep  = 16 // characters split off a string
)

var closeTooMuchWork = protocol.PolicyViolation("the buffer deltas are too expensive for one message; split them into several")

// charge counts the steps for applying a delta to v, and reports whether they are within the limit.
// Only a message that can be rolled back is counted. No other can reach the limit; see mostSteps.
func (d *Document) charge(v value, delta *protocol.Delta) bool {
	if !d.marked {
		return true
	}
	d.steps += stepsPerDelta + len(delta.Runs)
	if v.raw != "" && v.raw[0] == '"' {
		d.steps += min(len(v.raw), delta.Len) / unitsPerStep
	}
	return d.steps <= maxSteps
}

// mostSteps returns an upper bound on the steps for l, if its deltas stay within maxUnnamed.
func mostSteps(l *protocol.List) int {
	return len(l.Raw) + l.Deltas*(stepsPerDelta+maxUnnamed/unitsPerStep)
}
