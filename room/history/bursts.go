package history

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
)

const (
	// burstGap is the idle time that ends a burst.
	burstGap = 30 * time.Second
	// massDeletion is how many components an author must delete without a pause for that to be an item of its own.
	massDeletion = 10
)

// burst is an item that is still being built from changes.
type burst struct {
	Item
	last              int64 // the number of its last change
	touched, entities map[string]meta.Touch
}

// step is a change, with what a list has found out about it.
type step struct {
	*Change
	number int64
	// touched is known for a change that is selected, or that has created or deleted something.
	touched map[string]meta.Touch
	// opens and closes mark the first and the last change of something that is an item of its own.
	opens, closes bool
	item          *burst // nil unless the change is selected
}

type author struct{ client, subject, user string }

func (s *step) author() author { return author{s.Client, s.Subject, s.User} }

func (s *step) when() time.Time { return PointAt(s.Timestamp, s.Time).Time }

// selects reports whether a change meets all of q but its key.
func (q *Query) selects(c *Change) bool {
	return q.Has(c) && (q.Subject == "" || c.By(q.Subject)) && (q.Client == "" || c.Client == q.Client)
}

// steps parses a stretch as far as q needs it.
func (q *Query) steps(s Stretch) ([]step, error) {
	steps := make([]step, len(s.Changes))
	for i := range steps {
		c := &s.Changes[i]
		if steps[i] = (step{Change: c, number: s.First + int64(i)}); len(c.Flips) == 0 && !q.selects(c) {
			continue
		}
		var err error
		if steps[i].touched, err = c.Touched(); err != nil { // it may quote the document
			return nil, fmt.Errorf("the change to timestamp %d is damaged", c.Timestamp)
		}
	}
	markEvents(steps)
	return steps, nil
}

// markEvents marks the changes that become items of their own, so that people can restore to just before them: a mass
// deletion, and any change that is not an edit. A mass deletion is one change, or a [deletionRun].
func markEvents(steps []step) {
	runs := map[author][]*deletionRun{}
	createdBy := map[string]int64{} // for each key, the number of the last change that has created it
	for i := range steps {
		s := &steps[i]
		switch n := count(s.touched); {
		case s.Kind != document.ChangeEdit && s.Kind != document.ChangeResent, n.Deleted >= massDeletion:
			s.opens, s.closes = true, true
			clear(runs)
		case n.Deleted > 0:
			own := slices.DeleteFunc(runs[s.author()], func(r *deletionRun) bool { return s.when().Sub(r.last.when()) >= burstGap })
			// What is younger than the runs begins another one. Only the oldest and the newest run are followed.
			if len(own) == 0 || own[len(own)-1].losses(s, createdBy) < n.Deleted {
				own = append(own[:min(1, len(own))], &deletionRun{first: s, last: s})
			}
			for _, r := range own {
				r.add(s, r.losses(s, createdBy))
			}
			runs[s.author()] = own
		}
		for key, how := range s.touched {
			if how&meta.TouchCreated != 0 {
				createdBy[key] = s.number
			}
		}
	}
}

// deletionRun is a series of changes in which one author deletes components that existed before the first of them.
// The author may create other components in between.
type deletionRun struct {
	first, last *step
	deleted     int
}

// losses counts the components that a change deletes, and that are older than the run.
func (r *deletionRun) losses(s *step, createdBy map[string]int64) (n int) {
	for key, how := range s.touched {
		if how&meta.TouchDeleted != 0 && createdBy[key] < r.first.number {
			n++
		}
	}
	return n
}

// add extends the run by a change with that many losses, and marks the run's ends once it is a mass deletion.
func (r *deletionRun) add(s *step, losses int) {
	if losses == 0 {
		return
	}
	if r.deleted += losses; r.deleted >= massDeletion {
		r.first.opens, r.last.closes, s.closes = true, false, true
	}
	r.last = s
}

// bursts returns the items of a stretch that q selects but for its key, newest first. No item spans two
// stretches, so a page costs the same however long someone has worked without a pause.
func (q *Query) bursts(steps []step) []*burst {
	var all []*burst
	open := map[author]*burst{}
	for i := range steps {
		s := &steps[i]
		if s.opens { // so that some item ends just before it
			clear(open)
		}
		// A repair leaves a gap for each lost change.
		if !q.selects(s.Change) || i > 0 && s.Kind == KindGap && s.Before == s.Timestamp && steps[i-1].Kind == KindGap {
			continue
		}
		b := open[s.author()]
		if b == nil || b.Kind != string(s.Kind) || s.when().Sub(b.EndedAt) >= burstGap {
			b = &burst{touched: map[string]meta.Touch{}, entities: map[string]meta.Touch{}}
			b.Item = Item{Kind: string(s.Kind), From: s.Timestamp, StartedAt: s.when(), Client: s.Client, Subject: s.Subject, OnBehalfOf: s.User}
			all = append(all, b)
		}
		if open[s.author()], s.item = b, b; s.closes {
			delete(open, s.author())
		}
		if s.Kind == KindGap {
			b.From = min(s.Before+1, s.Timestamp)
		}
		b.To, b.EndedAt, b.last = s.Timestamp, s.when(), s.number
		b.Created, b.Deleted = s.Replaced() // such a change is alone
		for key, how := range s.touched {
			b.touched[key] |= how
		}
	}
	slices.SortFunc(all, func(a, b *burst) int { return cmp.Compare(b.last, a.last) })
	return all
}

// counted returns the finished item.
func (b *burst) counted() Item {
	item, n := b.Item, count(b.touched)
	item.Created, item.Changed, item.Deleted = item.Created+n.Created, n.Changed, item.Deleted+n.Deleted
	item.Entities = count(b.entities)
	for _, how := range b.entities {
		if how&meta.TouchCreated != 0 && how&meta.TouchDeleted != 0 {
			item.TransientEntities++
		}
	}
	return item
}

func count(touched map[string]meta.Touch) (n Counts) {
	for _, how := range touched {
		how.Add(&n)
	}
	return n
}
