package main

import "slices"

const (
	minUsers = 2 // an edit is timed to another user
	maxUsers = 20_000
)

// limit is the outcome of one search: the highest load that was held, and the lowest that was not. A step without users
// means that there was none.
type limit struct {
	held, failed step
	planned      steady // at two thirds of the limit; only the part core measures it
}

// findLimit measures a guess, and moves away from it until the outcome changes. Its first two moves are a tenth, and each
// further one is twice as long. It then halves the interval until that is a tenth or less. So a good guess takes two steps.
func findLimit(guess int, measure func(users int) step) (l limit) {
	users := min(max(guess, minUsers), maxUsers)
	for moves := 0; ; moves++ {
		if s := measure(users); s.failure() == "" {
			l.held = s
		} else {
			l.failed = s
		}
		held, failed := l.held.users, l.failed.users
		tenths := 1 << min(max(moves-1, 0), 3)
		switch {
		case held == maxUsers, failed == minUsers:
			return l
		case failed == 0:
			users = min(held+tenths*max(1, held/10), maxUsers)
		case held == 0:
			users = max(failed-tenths*max(1, failed/(10+tenths)), minUsers)
		case failed-held <= max(1, held/10):
			return l
		default:
			users = (held + failed) / 2
		}
	}
}

func (l limit) users() float64 { return float64(l.held.users) }

// interference is that of the step that ended the search. If there is any, the servers may hold more.
func (l limit) interference() string {
	if l.failed.users == 0 {
		return "the end of the search"
	}
	return l.failed.interference()
}

// interference also notices a Redis that was meant to be the limit, and had quota left.
func (s setup) interference(l limit) string {
	const minUse = 0.9
	busiest := percentile(slices.Concat(l.held.redisCores, l.failed.redisCores), 100)
	if l.interference() == "" && busiest < minUse*s.redisQuota {
		return "something other than Redis"
	}
	return l.interference()
}

// typicalLimit is where the very first search starts. Its constants are users for each core.
func (s setup) typicalLimit() float64 {
	const ofNode, ofRedis = 200, 2400
	const ofWholeCore, ofSingleOnWholeCore = 600, 1000
	switch {
	case s.hasOwnCore && s.isSingle:
		return ofSingleOnWholeCore
	case s.hasOwnCore:
		return ofWholeCore
	case s.redisQuota != noQuota:
		return ofRedis * s.redisQuota * float64(max(1, s.masters))
	}
	return ofNode * s.quota * float64(s.nodes)
}

// guessLimit returns where the next search of all[n] starts: at the median of its earlier rounds, or else in proportion
// to the limit of the setup before it.
func guessLimit(all []series[limit], n int, first float64) int {
	for before := n; before >= 0; before-- {
		if other := all[before]; len(other.rounds) > 0 {
			ratio := all[n].setup.typicalLimit() / other.setup.typicalLimit()
			return int(other.spread(limit.users).median * ratio)
		}
	}
	return int(first)
}
