package document

import (
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/value"
	"github.com/weftsync/weft/internal/wire"
)

// Savepoint is a state that a document can be rolled back to. The document's indexes must not be used until
// the savepoint is released, because a rollback does not undo them.
type Savepoint struct {
	doc    *Document
	before *Snapshot
}

// Savepoint returns a savepoint at the current state. The next change then copies the slabs that it touches.
func (d *Document) Savepoint() *Savepoint {
	d.inSavepoint = true
	return &Savepoint{d, d.Snapshot()}
}

// Release ends the savepoint. It must be called after a rollback too.
func (p *Savepoint) Release() { p.doc.inSavepoint, p.doc.added, p.doc.steps = false, nil, 0 }

// Growth returns by how many bytes the document's memory has grown since the savepoint. It may be negative.
func (p *Savepoint) Growth() int { return p.doc.memory - p.before.memory }

// TooMuchWork reports whether the deltas since the savepoint have exceeded maxSteps.
func (p *Savepoint) TooMuchWork() bool { return p.doc.steps > maxSteps }

// Rollback undoes all changes since the savepoint, in the journal too.
func (p *Savepoint) Rollback() {
	d, s := p.doc, p.before
	d.Journal.rollBack(s.timestamp)
	if d.Len() > s.Len() {
		d.order = nil // other keys will take the positions
	}
	if len(d.index) > 2*s.Len() {
		d.index = positionsOf(s.slabs) // maps never shrink
	}
	for d.Len() > s.Len() {
		d.index.removeLast(d.slabs)
	}
	unindex(d.added)
	clear(d.slabs)
	d.slabs, d.size, d.memory = append(d.slabs[:0], s.slabs...), s.size, s.memory
	d.shared, d.savedMemory = nil, s.savedMemory
	d.timestamp, d.Gaps = s.timestamp, s.gaps
	d.changed, d.record = s.changed, s.record
}

// MayExceed reports whether l needs a savepoint: it might grow the document beyond limit bytes, or contain a delta that
// is rejected. MayExceed errs on the side of true, and is cheap for a well-behaved client's messages.
func (d *Document) MayExceed(l *wire.List, limit int) bool {
	if len(l.Patches) == 0 {
		return false
	}
	const perByte = 24    // most memory a field, component or array part uses per message byte
	const perElement = 12 // per element a delta adds without writing it: zeros, or former text
	size := d.memory + perByte*len(l.Raw) + perElement*value.MaxUnwritten*l.Deltas
	if size > limit || l.Deltas == 0 {
		return size > limit
	}
	if maxStepsFor(l) > maxSteps {
		return true
	}
	for _, p := range patch.Entries(l) {
		c := d.Live(p.Key)
		for k := range p.Fields {
			if f := &p.Fields[k]; f.Delta != nil && !d.Value(c, f.Name).SurelyAccepts(f.Delta, len(l.Patches) == 1) {
				return true
			}
		}
	}
	return false
}

func (d *Document) maxUnwritten() int {
	if d.presence {
		return value.MaxUnwritten / 2
	}
	return value.MaxUnwritten
}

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

// charge counts the steps for applying a delta to v, and reports whether they are within the limit.
// Only a message that can be rolled back is counted. No other can reach the limit; see maxStepsFor.
func charge(d *Document, v value.Value, delta *wire.Delta) bool {
	if !d.inSavepoint {
		return true
	}
	d.steps += stepsPerDelta + len(delta.Runs)
	if v.Raw() != "" && v.Raw()[0] == '"' {
		d.steps += min(len(v.Raw()), delta.Len) / unitsPerStep
	}
	return d.steps <= maxSteps
}

// maxStepsFor returns an upper bound on the steps for l, if its deltas stay within value.MaxUnwritten.
func maxStepsFor(l *wire.List) int {
	return len(l.Raw) + l.Deltas*(stepsPerDelta+value.MaxUnwritten/unitsPerStep)
}
