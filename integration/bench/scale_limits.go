package main

import (
	"fmt"
	"os"
	"slices"
	"time"
)

// recoveryPause is the rest after a load that was not held. It ends the slower pace that the nodes would keep in the next step.
const recoveryPause = 2 * time.Second

// search finds the limit of the stage's servers. Every step has the same length, and none is repeated.
func (s *stage) search(guess int) limit {
	s.fill(min(guess*3/2, maxUsers), 0)
	var hasFailed bool
	l := findLimit(guess, func(users int) step {
		if hasFailed {
			s.crowd.Pause(recoveryPause)
		}
		s.resize(users)
		result := s.measure(func() { s.sleep(s.stepLength()) })
		hasFailed = result.failure() != ""
		if hasFailed {
			s.progress("not held, %s: %v", result.failure(), result)
		} else {
			s.progress("held: %v", result)
		}
		return result
	})
	s.progress("the limit is %d users", l.held.users)
	if s.setup.hasOwnCore && l.held.users > 0 {
		s.crowd.Pause(recoveryPause)
		s.resize(max(minUsers, plannedShareOf(l.held.users)))
		l.planned = s.measureSteady("at two thirds", s.duration)
	}
	return l
}

// findLimits searches each setup's limit in every round. A setup is left out of further rounds once isDone says so.
func (r *rig) findLimits(setups []setup, firstGuess float64, isDone func(series[limit]) bool) []series[limit] {
	all := collect(setups, func(s setup) series[limit] { return series[limit]{setup: s} })
	for round := range r.rounds {
		for n, s := range alternately(round, setups) {
			if round > 0 && isDone != nil && isDone(all[n]) {
				continue
			}
			guess := guessLimit(all, n, firstGuess)
			r.onStage(round, s, func(st *stage) { all[n].rounds = append(all[n].rounds, st.search(guess)) })
		}
	}
	return all
}

// findClusterLimits prints the limits of clusters of some sizes, and of the smallest and largest with any other build. It notes
// this build's largest for the parts that follow, unless --limit has given that.
func (r *rig) findClusterLimits(sizes []int, builds []build) []series[limit] {
	setups := collect(sizes, r.cluster)
	for _, other := range builds[1:] {
		for _, nodes := range slices.Compact([]int{sizes[0], r.largest()}) {
			s := r.cluster(nodes)
			s.build = other
			setups = append(setups, s)
		}
	}
	guess := setups[0].typicalLimit()
	if r.limit != 0 {
		guess = float64(r.limit * sizes[0] / r.largest())
	}
	all := r.findLimits(setups, guess, nil)
	printLimits("The users that a cluster holds", all)
	if r.limit == 0 {
		r.limit = int(all[len(sizes)-1].spread(limit.users).median)
	}
	return all
}

// knownLimit returns the users that the largest cluster of this build holds, and searches for that if need be.
func (r *rig) knownLimit() int {
	if r.limit == 0 && !r.selects("nodes") {
		r.findClusterLimits([]int{r.largest()}, r.builds[:1])
	}
	if r.limit < 2*minUsers {
		r.failf("%s held hardly any users: run this on an idle machine, raise --quota, or pass --limit", plural(r.largest(), "node"))
	}
	return r.limit
}

func measureNodes(r *rig) {
	all := r.findClusterLimits(r.sizes, r.builds)
	own, other := all[:len(r.sizes)], all[len(r.sizes):]
	printGrowth(own)
	printGrowth(other)
	printBuildRatios("users", all, limit.users)
	if r.chart != "" {
		r.check(os.WriteFile(r.chart, drawLimits(own), 0o644))
		r.progress("drew %s", r.chart)
	}
}

// printGrowth prints the ratio of each cluster's users to those of the first.
func printGrowth(clusters []series[limit]) {
	for n := 1; n < len(clusters); n++ {
		s, first := clusters[n], clusters[0]
		printRatio(fmt.Sprintf("users on %v, to those on %s", s.setup, first.setup.name()), s.values(limit.users), first.values(limit.users))
	}
}

// measureRedis takes the nodes' quota away, and gives Redis one that makes it the limit.
func measureRedis(r *rig) {
	one := setup{nodes: 3, redisQuota: r.redisQuota}
	three := one
	three.masters = 3
	cannotBeFilled := func(s series[limit]) bool { return s.setup.masters > 0 && s.setup.interference(s.rounds[0]) != "" }
	all := r.findLimits(r.withEachBuild(one, three), one.typicalLimit(), cannotBeFilled)
	period, _ := periodOf(r.redisQuota)
	printLimits(fmt.Sprintf("The users that Redis holds with %g cores for each master, in periods of %v, under three nodes without a quota", r.redisQuota, period), all)
	if last := all[len(r.builds)]; cannotBeFilled(last) {
		fmt.Println("- This machine could not fill three masters, so they had only one round. A smaller --redis-quota may do.")
	} else {
		printRatio("users on 3 masters, to those on 1 master", last.values(limit.users), all[0].values(limit.users))
	}
	printBuildRatios("users", all, limit.users)
}

var heldConditions = fmt.Sprintf("with an edit's p99 within %d ms, a join's within %d ms, and cursors that move %d times a second",
	maxEditP99, maxJoinP99, minCursorRate)

func printLimits(title string, all []series[limit]) {
	s := all[0].setup
	quota, limited := s.quota, func(l limit) []float64 { return l.held.nodeCores }
	if s.redisQuota != noQuota {
		quota, limited = s.redisQuota, func(l limit) []float64 { return l.held.redisCores }
	}
	held := func(l limit) step { return l.held }
	printTable(title+", "+heldConditions+":", all, s.interference, slices.Concat(
		[]column[limit]{
			{"users", "%.0f", limit.users},
			{"for each core of quota", "%.0f", func(l limit) float64 { return l.users() / quota / float64(max(1, len(limited(l)))) }},
			{"the busiest one's use of its quota, %", "%.0f", func(l limit) float64 { return 100 * percentile(limited(l), 100) / quota }},
		},
		columnsOf(held, editP50, editP99, joinP99, cursorRate, nodesPerFrame, redisPerFrame, machineUse),
	)...)
}
