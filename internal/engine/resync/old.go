package resync

import (
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/old"
)

// Editions 3 and 4 exempt an answer from its role if its timestamp is in a trusted gap. This file has what the replay of their
// log entries needs. They trust every recent gap that the record does not list as unverified. Later editions list all
// gaps, as a node of 0.9 does.

// trustWindow is how long a gap is trusted after it was recorded. A gap's end is also the time at which it was recorded.
const trustWindow = 10 * 60 * meta.Second

// OldSender describes the sender of an answer in those editions.
type OldSender struct {
	Subject    string
	Restricted bool // its role forbids something
	Trusted    bool // see [Pending.Trusted]
}

// exempts reports whether the lost state is exempt from a role that binds the client's own edits. e may be nil.
func (e *OldSender) exempts() bool { return e != nil && e.Restricted && e.Trusted }

// provesRewrite reports whether the answer can show that a component was written again. e may be nil.
func (e *OldSender) provesRewrite(c *document.Component) bool {
	return e == nil || !e.Restricted || e.Trusted && c.Author() != document.NoAuthor && c.Author().Value() == e.Subject
}

// RecordOldClaim is [SkipClaimed] in editions 3 and 4, where the claim of an unrestricted writer makes a gap trusted. In edition 4,
// restricted clients cannot earn trust by widening a gap.
func RecordOldClaim(d *document.Document, timestamp float64, now int64, restricted bool, edition old.Edition) {
	if !restricted {
		SkipClaimed(d, timestamp, now, false)
		if edition.HasLooseTrust() || provesLoss(d, timestamp) {
			verify(d, timestamp, now)
		}
		return
	}
	hidesLoss := d.SkipsAhead() && inTrustedGap(d, float64(d.Timestamp()+1), now) // an extended gap would be unverified
	if needsGap(d, timestamp, now) && !hidesLoss {
		addUnverifiedGap(d, now, edition)
	}
}

func addUnverifiedGap(d *document.Document, now int64, edition old.Edition) {
	u := unverifiedIn(d.Record())
	if d.SkipsAhead() && !edition.HasLooseTrust() {
		u.extendedFrom = d.Next()
	}
	d.AddGap(now)
	u.with(d.Gaps, d.Next(), now).store(d)
}

// Trusted reports whether the lost state in the answer is exempt from the client's role. It is not if the room
// has lost count of the client's own edits.
func (r *Pending) Trusted(d *document.Document, now int64) bool {
	return len(r.Own) < maxOwn && inTrustedGap(d, float64(r.Saw), now)
}

// provesLoss reports whether an honest client with a timestamp in a gap proves a loss at the gap's end. Restricted
// clients can widen a gap in two ways, so that it proves nothing. They can fill the list of gaps, after which any gap
// but the last may have been merged over timestamps that were never lost. And they can extend the gap of an old
// loss up to the present.
func provesLoss(d *document.Document, timestamp float64) bool {
	n := len(d.Gaps)
	return (n < meta.MaxGaps || timestamp > float64(d.Gaps[n-1].After)) && timestamp >= float64(unverifiedIn(d.Record()).extendedFrom)
}

// verify trusts the gap that contains a timestamp, because an unrestricted client has seen that timestamp.
func verify(d *document.Document, timestamp float64, now int64) {
	u, end := unverifiedIn(d.Record()), recentGapEnd(d, timestamp, now)
	u.ends = slices.DeleteFunc(slices.Clone(u.ends), func(other int64) bool { return other == end })
	u.store(d)
}

// Distrust marks all gaps as unverified.
func Distrust(d *document.Document, now int64) {
	unverifiedIn(d.Record()).with(d.Gaps, 0, now).store(d)
}

// Distrusted is [Distrust] for a snapshot.
func Distrusted(s *document.Snapshot, now int64) *document.Snapshot {
	r := document.RecordOf(s)
	if unverifiedIn(r).with(s.Forgotten(), 0, now).putInto(&r) {
		return document.WithRecord(s, r)
	}
	return s
}

// HasTrustedGap reports whether [Distrust] has anything to mark. It allocates nothing.
func HasTrustedGap(d *document.Document, now int64) bool {
	return slices.ContainsFunc(d.Gaps, func(gap meta.Forgotten) bool {
		return now < gap.Before+trustWindow && !slices.Contains(d.Record().Doubted, gap.Before)
	})
}

// recentGapEnd returns the end of the gap that contains a timestamp, or 0 if no gap of the last trustWindow does.
func recentGapEnd(d *document.Document, timestamp float64, now int64) int64 {
	for gap := range d.Gaps.Containing(timestamp) {
		if now < gap.Before+trustWindow {
			return gap.Before
		}
	}
	return 0
}

func inTrustedGap(d *document.Document, timestamp float64, now int64) bool {
	end := recentGapEnd(d, timestamp, now)
	return end != 0 && !slices.Contains(unverifiedIn(d.Record()).ends, end)
}

// unverified is the decoded form of [meta.Record.Doubted].
type unverified struct {
	ends         []int64 // of the recent gaps that are unverified
	extendedFrom int64   // where a gap ended before a restricted client's claim last extended it, or 0
}

func unverifiedIn(r meta.Record) unverified {
	if len(r.Doubted) > 0 && r.Doubted[0] < 0 {
		return unverified{r.Doubted[1:], -r.Doubted[0]}
	}
	return unverified{ends: r.Doubted}
}

// with adds the gaps that end at or after from, and drops the gaps that are too old to be trusted anyway.
func (u unverified) with(gaps meta.Gaps, from, now int64) unverified {
	next := unverified{extendedFrom: u.extendedFrom}
	for _, gap := range gaps {
		if now < gap.Before+trustWindow && (gap.Before >= from || slices.Contains(u.ends, gap.Before)) {
			next.ends = append(next.ends, gap.Before)
		}
	}
	return next
}

// putInto encodes u into a record, and reports whether that has changed the record.
func (u unverified) putInto(r *meta.Record) (changed bool) {
	had := r.Doubted
	if r.Doubted = u.ends; u.extendedFrom != 0 {
		r.Doubted = append([]int64{-u.extendedFrom}, u.ends...)
	}
	return !slices.Equal(had, r.Doubted)
}

// store replaces the document's record only if it changes, because a new record makes the room save.
func (u unverified) store(d *document.Document) {
	if r := d.Record(); u.putInto(&r) {
		d.SetRecord(r)
	}
}
