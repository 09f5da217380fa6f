// Package resync gets back the changes that a room has lost, as in a crash. It knows the document, but no session
// and no role.
//
// A room that may have lost changes has a gap in its timestamps. A client that reconnects with a timestamp in the
// gap is asked to resync. Its answer is not an edit: it is the state that the client saw at that timestamp, often
// the whole document, and it may come days later. So the room merges the answer, and takes only values that are
// newer than its own.
//
//	reconnect.go whether a client has seen lost changes
//	pending.go   what the room remembers while it waits for an answer
//	ranking.go   whose value is later, the room's or the client's
//	merge.go     which components of an answer the room takes
//	field.go     which fields it takes: from the facts about a field to its outcome
//	mismatch.go  what the client must be corrected about
//	evidence.go  what an answer proves, which the room remembers to rank later answers
//	rewritten.go which values of an answer are later work, although the room has the same values
//	authors.go   which entities get their lost author back
//	archived.go  the same merge, for a lost state that the archive supplies
//	old.go       the trust in some answers, which only old editions have
//
// The package changes only a document's gaps and record. It returns patches, which the room checks and commits
// like any other write, under the client's role.
package resync

import (
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/old"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/wire"
)

// Pending is a resync that a client has yet to answer. It is immutable, because a checkpoint may share it. A nil
// Pending means that no answer is expected.
type Pending struct {
	// Saw is the timestamp with which the client reconnected.
	Saw int64 `json:"saw"`
	// Own has hashes of the fields whose values in the answer will be the client's own edits, and not its memory of the room.
	Own []uint64 `json:"own,omitempty"`
	// Asked is the room's timestamp when the client was asked. Later changes are concurrent with the answer.
	Asked int64 `json:"asked,omitempty"`
}

// maxOwn bounds [Pending.Own]. Further fields are treated like the rest of the answer.
const maxOwn = 4096

// ownEdits is [Pending.Own] as a set.
type ownEdits map[uint64]bool

// has reports whether the client has edited a field. A nil field stands for the creation or deletion of the component.
func (o ownEdits) has(key, field []byte) bool { return o[patch.Hash(key, field)] }

func (r *Pending) ownEdits() ownEdits {
	own := ownEdits{}
	for _, hash := range r.Own {
		own[hash] = true
	}
	return own
}

// AskedAt notes the room's timestamp at which the client is asked.
func (r *Pending) AskedAt(timestamp int64) *Pending {
	if r == nil {
		return nil
	}
	return &Pending{r.Saw, r.Own, timestamp}
}

// WithEdits notes the client's edits that may have no effect yet, because they build on lost state: deltas, and
// updates to missing components. The answer will have their results. An update of a missing singleton creates the
// singleton at once, so the answer must not repeat that update. In an old edition, it does.
func (r *Pending) WithEdits(d *document.Document, l *wire.List, edition old.Edition) *Pending {
	if r == nil {
		return nil
	}
	own := slices.Clip(r.Own)
	for _, p := range patch.Entries(l) {
		missing := d.Live(p.Key) == nil && (edition.MixesOwnEdits() || !patch.IsSingleton(p.Key))
		for _, f := range p.Fields {
			if p.Exists != wire.Updates || !missing && f.Delta == nil || len(own) == maxOwn {
				continue
			}
			if h := patch.Hash(p.Key, f.Name); !slices.Contains(own, h) {
				own = append(own, h)
			}
		}
	}
	return &Pending{r.Saw, own, r.Asked}
}

// WithForbidden notes an edit that the rules refuse, so that the edit cannot come back as lost state.
func (r *Pending) WithForbidden(p *wire.ComponentPatch) *Pending {
	if r == nil || len(r.Own) == maxOwn {
		return r
	}
	own := slices.Clip(r.Own)
	if p.Exists != wire.Updates {
		own = append(own, patch.Hash(p.Key, nil))
	}
	for _, f := range p.Fields {
		own = append(own, patch.Hash(p.Key, f.Name))
	}
	return &Pending{r.Saw, own[:min(len(own), maxOwn)], r.Asked}
}
