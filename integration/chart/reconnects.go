package chart

import (
	"fmt"
	"slices"
	"strings"
)

// This file models a restart to estimate how often a client reconnects and how evenly clients end
// up spread. The input is what Kubernetes does to the pods, and when. A client whose socket is
// closed reconnects with equal probability to any pod then in the Service. Shares are expected
// values, so the model is deterministic.

// event is what happens to a pod, at a time in seconds.
type event struct {
	at   float64
	what what
	pod  int
}

type what int

const (
	ready  what = iota // added to the Service
	leaves             // removed from the Service
	closes             // it closes its sockets
)

// outcome is the result of a restart.
type outcome struct {
	reconnects float64 // average per client
	most       float64 // clients on the fullest pod, relative to an even spread
	least      float64 // the same for the emptiest pod
}

// play applies events to a cluster of n pods, numbered from 0, with clients spread evenly. Pods
// with other numbers are new.
func play(n int, events []event) outcome {
	clients, inService := map[int]float64{}, map[int]bool{}
	for pod := range n {
		clients[pod], inService[pod] = 1, true
	}
	slices.SortStableFunc(events, func(a, b event) int {
		switch {
		case a.at < b.at:
			return -1
		case a.at > b.at:
			return 1
		}
		return int(a.what - b.what)
	})
	var moved float64
	for _, e := range events {
		switch e.what {
		case ready:
			inService[e.pod] = true
		case leaves:
			delete(inService, e.pod)
		case closes:
			moved += clients[e.pod]
			for pod := range inService {
				clients[pod] += clients[e.pod] / float64(len(inService))
			}
			delete(clients, e.pod)
		}
	}
	var shares []float64
	for pod := range inService {
		shares = append(shares, clients[pod])
	}
	return outcome{moved / float64(n), slices.Max(shares), slices.Min(shares)}
}

// The chart's settings and the durations of a start and a drain, in seconds.
const (
	minReady = 10
	preStop  = 10
	start    = 5
	drain    = 5
)

// surge is the chart's Deployment: all new pods start at once, and the last is ready stagger
// seconds after the first. An old pod terminates whenever a new one has been ready for minReady.
func surge(n int, stagger float64) []event {
	var events []event
	for i := range n {
		at := start + stagger*float64(i)/float64(max(n-1, 1))
		events = append(events,
			event{at, ready, n + i},
			event{at + minReady, leaves, i},
			event{at + minReady + preStop, closes, i})
	}
	return events
}

// surgeByOne is a Deployment with maxSurge 1: the next new pod starts when an old one begins
// terminating.
func surgeByOne(n int) []event {
	var events []event
	at := 0.0
	for i := range n {
		at += start
		events = append(events, event{at, ready, n + i})
		at += minReady
		events = append(events, event{at, leaves, i}, event{at + preStop, closes, i})
	}
	return events
}

// inPlace is a StatefulSet: pods restart one at a time, last to first, and each exits before its
// replacement starts.
func inPlace(n int) []event {
	var events []event
	at := 0.0
	for i := n - 1; i >= 0; i-- {
		events = append(events, event{at, leaves, i}, event{at + preStop, closes, i})
		at += preStop + drain + start
		events = append(events, event{at, ready, i})
		at += minReady
	}
	return events
}

// table formats the model's results for the test's log.
func table() string {
	var b strings.Builder
	b.WriteString("| | nodes | reconnects per client | fullest node | emptiest node |\n|---|--:|--:|--:|--:|\n")
	row := func(name string, n int, events []event) {
		o := play(n, events)
		fmt.Fprintf(&b, "| %s | %d | %.2f | %.2f | %.2f |\n", name, n, o.reconnects, o.most, o.least)
	}
	for _, n := range []int{3, 5, 10} {
		row("Deployment, surge 100 %", n, surge(n, 5))
	}
	row("the same, its last pod 30 s late", 3, surge(3, 30))
	for _, n := range []int{3, 5, 10} {
		row("Deployment, surge 1", n, surgeByOne(n))
	}
	for _, n := range []int{3, 5, 10} {
		row("StatefulSet", n, inPlace(n))
	}
	return b.String()
}
