package wsconn

import (
	"cmp"
	"slices"
	"time"
)

// throttle gives out at most one tally for each key and reportInterval. No refusal is lost: those within the interval
// are given out when it ends. The zero value is ready.
type throttle[K comparable] map[K]*throttled

type throttled struct {
	tally           // since the last one was given out
	next  time.Time // when the next one is due
}

// add counts a refusal, and returns its key's tally if that is due.
func (t *throttle[K]) add(key K, r refusalRecord) (due []tally) {
	if *t == nil {
		*t = throttle[K]{}
	}
	entry := (*t)[key]
	if entry == nil {
		entry = new(throttled)
		(*t)[key] = entry
	}
	entry.tally = tally{r, entry.count + 1}
	if r.at.Before(entry.next) {
		return nil
	}
	return []tally{entry.take(r.at)}
}

// takeDue returns the tallies that are due, or all of them, in the order of their reasons. It forgets the quiet keys.
func (t *throttle[K]) takeDue(now time.Time, all bool) (due []tally) {
	for key, entry := range *t {
		switch {
		case !all && now.Before(entry.next):
		case entry.count == 0:
			delete(*t, key)
		default:
			due = append(due, entry.take(now))
		}
	}
	slices.SortFunc(due, func(a, b tally) int { return cmp.Or(cmp.Compare(a.reason, b.reason), cmp.Compare(a.kind, b.kind)) })
	return due
}

func (t *throttled) take(now time.Time) tally {
	taken := t.tally
	*t = throttled{next: now.Add(reportInterval)}
	return taken
}
