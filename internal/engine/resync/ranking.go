package resync

import (
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/patch"
)

// ranking decides whose value is later: the room's, or that of a client which has seen a lost timestamp. It only reads.
type ranking struct {
	doc   *document.Document
	saw   int64           // the client's last timestamp
	since int64           // the client agrees with the room up to here
	sawOf map[int64]int64 // for the timestamp of each earlier merge, the timestamp that its client had seen

	reclaimed document.Authors     // see [Sender.Reclaimed]
	added     map[int64]meta.Added // by the timestamp of each earlier merge; it says whether the merge counts for those entities

	superseded bool // the room has been restored or deleted since the client saw it
	erased     bool // the room has been erased since, so it takes nothing at all

	// These describe the earlier answers that saw at least as much.
	outranked bool            // there is such an answer about the same gap
	confirmed map[uint32]bool // the fields in which they agreed with the room; true if the answer saw more
	vouched   map[string]bool // the same for [meta.Fill.Vouched]
	allBut    [][]uint32      // the [meta.Fill.Except] of each answer that saw more, and agreed in too many fields to list
	peers     [][]uint32      // the same for the answers that saw just as much
	hidden    map[uint32]bool // the [meta.Fill.Except] of all answers that saw more
}

func newRanking(d *document.Document, saw int64, from Sender) *ranking {
	agreed, _ := d.Gaps.Agreed(float64(saw))
	record := d.Record()
	r := &ranking{
		doc:        d,
		saw:        saw,
		since:      min(int64(agreed), saw-1),
		sawOf:      map[int64]int64{},
		superseded: saw < record.Superseded,
		erased:     saw < record.Erased,
		confirmed:  map[uint32]bool{},
		reclaimed:  from.Reclaimed,
		added:      map[int64]meta.Added{},
		vouched:    map[string]bool{},
		hidden:     map[uint32]bool{},
	}
	for _, earlier := range record.Fills {
		if from.Old != nil { // a node of an earlier release does not read this list
			earlier.Vouched = nil
		}
		if from.IgnoresOnlyOwn {
			earlier.Added.OnlyOwn = nil
		}
		theirs, _ := d.Gaps.Agreed(float64(earlier.Saw))
		r.add(earlier, theirs == agreed)
	}
	return r
}

// add takes an earlier answer into account.
func (r *ranking) add(earlier meta.Fill, sameGap bool) {
	sawMore := earlier.Saw > r.saw
	if earlier.At != 0 {
		r.sawOf[earlier.At] = earlier.Saw
		r.added[earlier.At] = earlier.Added
	}
	include(r.confirmed, earlier.Again, sawMore)
	include(r.hidden, earlier.Except, sawMore)
	if !sameGap || earlier.Saw < r.saw {
		return
	}
	r.outranked = true
	include(r.confirmed, earlier.Same, sawMore)
	include(r.vouched, earlier.Vouched, sawMore)
	if earlier.All && sawMore {
		r.allBut = append(r.allBut, earlier.Except)
	} else if earlier.All {
		r.peers = append(r.peers, earlier.Except)
	}
}

// include adds fields to a map. A field that is true stays true.
func include[K comparable](to map[K]bool, fields []K, sawMore bool) {
	for _, field := range fields {
		to[field] = to[field] || sawMore
	}
}

// isResent reports whether the change at a timestamp is an earlier merge.
func (r *ranking) isResent(timestamp int64) bool { return r.sawOf[timestamp] != 0 }

// isFromPeer reports whether the change at a timestamp is the merge of an answer that saw just as much.
func (r *ranking) isFromPeer(timestamp int64) bool {
	return !r.superseded && r.sawOf[timestamp] == r.saw
}

// recency returns how recent a value is that the room wrote at a timestamp. A value from an earlier merge is only
// as recent as the state that its client saw.
func (r *ranking) recency(timestamp int64) int64 {
	if saw, merged := r.sawOf[timestamp]; merged {
		return saw
	}
	return timestamp
}

// roomWins reports whether a field that the room wrote at timestamp wins against the answer.
func (r *ranking) roomWins(key, field []byte, timestamp int64) bool {
	return r.superseded || r.recency(timestamp) >= r.saw && !r.isProvisional(key, timestamp) || r.isConfirmed(key, field)
}

// isProvisional reports whether a value is only another user's copy of the client's own component. That user's role let
// it create the component, and so says nothing about whose values are right.
func (r *ranking) isProvisional(key []byte, timestamp int64) bool {
	entity := patch.GroupOf(string(key))
	if r.reclaimed[entity] == document.NoAuthor {
		return false
	}
	if added := r.added[timestamp]; !added.Provisional && !slices.Contains(added.OnlyOwn, string(key[len(entity):])) {
		return false
	}
	c := r.doc.Live(key)
	return c != nil && r.doc.WrittenAt(c, patch.ExistsTrue.Name) == timestamp
}

// roomWinsAny reports whether any field of a component wins against the answer.
func (r *ranking) roomWinsAny(c *document.Component, key []byte) bool {
	for field := range c.Fields() {
		if r.roomWins(key, []byte(field.Name), field.Timestamp) {
			return true
		}
	}
	return false
}

// mayReplace reports whether the answer may create or delete a component. c is nil if the room has
// never had it.
func (r *ranking) mayReplace(c *document.Component, key []byte) bool {
	if patch.IsSingleton(key) { // a restore deletes no singleton, so it does not explain why this singleton is missing
		return c == nil || r.doc.WrittenAt(c, patch.ExistsTrue.Name) < r.saw
	}
	if c == nil {
		return !r.superseded
	}
	return !r.roomWinsAny(c, key)
}

// isConfirmed reports whether an answer that saw more has agreed with the room in a field.
func (r *ranking) isConfirmed(key, field []byte) bool {
	if len(r.vouched) > 0 && r.vouched[digest(key, field)] {
		return true
	}
	return r.confirmed[uint32(patch.Hash(key, field))] || r.confirmed[uint32(patch.Hash(key, nil))] || anyCovers(r.allBut, key, field)
}

// isConfirmedAbsent reports whether an answer that saw more had the whole component without a field that the room lacks.
func (r *ranking) isConfirmedAbsent(key, field []byte) bool {
	return r.isConfirmed(key, patch.ExistsTrue.Name) && !r.hidden[uint32(patch.Hash(key, field))]
}

// anyCovers reports whether any of some large answers, each given by its [meta.Fill.Except], covers a field.
func anyCovers(answers [][]uint32, key, field []byte) bool {
	return slices.ContainsFunc(answers, func(except []uint32) bool {
		return !slices.Contains(except, uint32(patch.Hash(key, field))) && !slices.Contains(except, uint32(patch.Hash(key, nil)))
	})
}

// isSettled reports whether the room would learn nothing new from the answer's agreement in a field, which the room
// wrote at timestamp.
func (r *ranking) isSettled(key, field []byte, timestamp int64) bool {
	_, listed := r.confirmed[uint32(patch.Hash(key, field))]
	if !listed && len(r.vouched) > 0 {
		_, listed = r.vouched[digest(key, field)]
	}
	return listed || anyCovers(r.peers, key, field) || r.roomWins(key, field, timestamp)
}
