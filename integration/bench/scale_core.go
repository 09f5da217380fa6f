package main

import (
	"cmp"
	"fmt"
	"slices"
)

// coreSetups returns the sides that --sides has chosen. The published server comes first.
func (r *rig) coreSetups() (all []setup) {
	if isChosen(r.sides, "published") {
		all = append(all, setup{build: build{name: "from npm"}, nodes: 1, isPublished: true, hasOwnCore: true})
	}
	if isChosen(r.sides, "single") {
		all = append(all, r.withEachBuild(setup{nodes: 1, isSingle: true, hasOwnCore: true})...)
	}
	if slices.Contains(r.sides, "pod") {
		all = append(all, r.withEachBuild(setup{nodes: 1, isSingle: true, hasOwnCore: true, hasTwoThreads: true})...)
	}
	if slices.Contains(r.sides, "postgres") {
		all = append(all, r.withEachBuild(setup{nodes: 1, isSingle: true, hasOwnCore: true, logsInPostgres: true})...)
	}
	if isChosen(r.sides, "cluster") {
		// In a large cluster, hardly any socket is at its room's owner.
		all = append(all, r.withEachBuild(setup{nodes: 2, routing: awayFromOwner, hasOwnCore: true})...)
	}
	return all
}

var coreColumns = []column[step]{
	activeUsers, editP50, editP99, joinP99,
	{"the servers' use of their core, %", "%.0f", func(s step) float64 { return 100 * sum(s.nodeCores) }},
	nodesPerFrame, redisPerFrame,
	{"Redis's use of a core, %", "%.0f", func(s step) float64 { return 100 * sum(s.redisCores) }},
	{"use of the other cores, %", "%.0f", func(s step) float64 { return 100 * s.restUse }},
}

// measureCore gives each side the same whole core in turns. Redis, Postgres and the users share the other cores.
func measureCore(r *rig) {
	r.cores = r.reserveCore()
	setups := r.coreSetups()
	if r.users != 0 {
		measureCoreAtFixedLoad(r, setups)
		return
	}
	all := r.findLimits(setups, cmp.Or(float64(r.guess), setups[0].typicalLimit()), nil)
	printTable(fmt.Sprintf("The users that one core (%s) holds, %s:", cpuModel(), heldConditions), all, limit.interference,
		columnsOf(func(l limit) step { return l.held }, coreColumns...)...)
	if published := all[0]; published.setup.isPublished {
		for _, s := range all[1:] {
			printRatio("users, to the published server's, "+s.setup.String(), s.values(limit.users), published.values(limit.users))
		}
	}
	printBuildRatios("users", all, limit.users)
	printSteady("At two thirds of that:", collect(all, func(s series[limit]) series[steady] {
		return series[steady]{s.setup, collect(s.rounds, func(l limit) steady { return l.planned })}
	}))
}

func measureCoreAtFixedLoad(r *rig, setups []setup) {
	printSteady(fmt.Sprintf("A fixed load on one core (%s):", cpuModel()), alternate(r, setups, func(s *stage) steady {
		s.resize(s.users)
		return s.measureSteady("measured", s.stepLength())
	}))
}

func printSteady(title string, all []series[steady]) {
	stepOf := func(s steady) step { return s.step }
	printTable(title, all, steady.interference, slices.Concat(columnsOf(stepOf, coreColumns...), columnsOf(stepOf, cursorRate), steadyColumns)...)
	for _, c := range slices.Concat(columnsOf(stepOf, editP50, editP99, joinP99, nodesPerFrame), steadyColumns) {
		printBuildRatios(c.title, all, c.value)
	}
}
