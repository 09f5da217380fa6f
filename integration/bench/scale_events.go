package main

import (
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/weftsync/weft/integration/local"
)

const (
	idlePerActive = 4
	// aftermath is how long the measurement goes on once all users are back.
	aftermath = 5 * time.Second
)

// plannedShareOf returns the load at which the manual plans servers that hold so many users.
func plannedShareOf(limit int) int { return limit * 2 / 3 }

// plannedUsers is the load of the events.
func (r *rig) plannedUsers() int { return plannedShareOf(r.knownLimit()) }

// populate adds active users, and idle pages on further boards.
func (s *stage) populate(users int) {
	s.fill(users, idlePerActive*users)
	s.check(s.crowd.AddIdle(idlePerActive * users))
	s.resize(users)
}

// event is what the users saw while something happened to the nodes, and in a calm time before.
type event struct {
	calm, during step
	slowestStop  time.Duration
}

func (e event) longestAck() float64     { return e.during.acks.max }
func (e event) longestOffline() float64 { return e.during.outages.max }
func (e event) longestCalmAck() float64 { return e.calm.acks.max }
func (e event) interference() string    { return e.during.interference() }

var ackColumns = []column[event]{
	{"calm: ack p99, ms", "%.0f", func(e event) float64 { return e.calm.acks.p99 }},
	{"calm: longest ack, ms", "%.0f", event.longestCalmAck},
	{"ack p99, ms", "%.0f", func(e event) float64 { return e.during.acks.p99 }},
	{"longest ack, ms", "%.0f", event.longestAck},
}

var eventColumns = slices.Concat(ackColumns, []column[event]{
	{"longest offline, ms", "%.0f", event.longestOffline},
	{"joins refused", "%.0f", func(e event) float64 { return float64(e.during.refused) }},
})

// play measures from the start of a change until a while after all users are back. The change returns how long its slowest
// node took to stop.
func (s *stage) play(name string, calm step, change func(*stage) time.Duration) event {
	e := event{calm: calm}
	e.during = s.measure(func() {
		e.slowestStop = change(s)
		s.await("all users to get back in", 100*time.Millisecond, 2*time.Minute, func() bool { return s.crowd.Offline() == 0 })
		s.sleep(aftermath)
	})
	s.progress("%s: longest ack %.0f ms, longest offline %.0f ms; cores: %s", name, e.longestAck(), e.longestOffline(), e.during.conditions())
	return e
}

// checkNotes ends the play. Unlike a slow edit, a lost one fails the benchmark.
func (s *stage) checkNotes() {
	s.check(s.setQuotas(false))
	made, lost, err := s.crowd.Lost()
	s.check(err)
	if lost != 0 {
		s.failf("%d of %d notes were lost", lost, made)
	}
	s.progress("none of %d notes was lost", made)
}

func eventTitle(what string, nodes, users int) string {
	return fmt.Sprintf("%s, in a cluster of %d nodes with %d active users and %d idle pages. No edit was lost:", what, nodes, users, idlePerActive*users)
}

// measureKill compares full boards with empty rooms. All else is the same.
func measureKill(r *rig) {
	users := r.plannedUsers()
	full := r.cluster(r.largest())
	full.notes = true
	empty := full
	empty.empty = true
	all := alternate(r, r.withEachBuild(full, empty), func(s *stage) event {
		s.populate(users)
		calm := s.measureFor("calm", s.duration)
		var e event
		s.withProfiles(s.nodes[1:], aftermath, func() { e = s.play("a kill", calm, killNode) })
		s.checkNotes()
		return e
	})
	printTable(eventTitle("A kill", full.nodes, users), all, event.interference, eventColumns...)
	for n, b := range r.builds {
		printRatio("longest ack, to that in empty rooms, "+b.name, all[n].values(event.longestAck), all[len(r.builds)+n].values(event.longestAck))
	}
	printBuildRatios("longest ack", all, event.longestAck)
	printBuildRatios("longest offline", all, event.longestOffline)
}

func killNode(s *stage) time.Duration {
	s.crowd.SetServers(urlsOf(s.nodes[1:]))
	s.nodes[0].Kill()
	s.sleep(time.Second) // its users have noticed
	return 0
}

// measureHang stops a node's process, which keeps its sockets open as a dead machine does. So only its lease tells.
// The users are on the other nodes.
func measureHang(r *rig) {
	cluster := setup{nodes: 3, empty: true, notes: true}
	all := alternate(r, r.withEachBuild(cluster), func(s *stage) event {
		s.crowd.SetServers(urlsOf(s.nodes[1:]))
		s.resize(lightUsers)
		e := s.play("a hang", s.measureFor("calm", s.duration/2), func(s *stage) time.Duration {
			s.check(s.nodes[0].Signal(syscall.SIGSTOP))
			return 0
		})
		s.checkNotes()
		return e
	})
	title := fmt.Sprintf("A node without a quota hangs, while %d active users are on the other two. No edit was lost:", lightUsers)
	printTable(title, all, event.interference, ackColumns...)
	printBuildRatios("longest ack", all, event.longestAck)
}

var restartKinds = []struct {
	name   string
	change func(*stage) time.Duration
}{
	// This one is first, because it leaves the sockets spread evenly.
	{"A restart with new nodes first", restartNewFirst},
	{"A restart in place", restartInPlace},
}

// measureRestarts plays both restarts on the same cluster, after one calm time.
func measureRestarts(r *rig) {
	users := r.plannedUsers()
	cluster := r.cluster(r.largest())
	cluster.spares, cluster.notes = cluster.nodes, true
	both := alternate(r, r.withEachBuild(cluster), func(s *stage) (events []event) {
		s.populate(users)
		calm := s.measureFor("calm", 2*s.duration)
		for _, restart := range restartKinds {
			events = append(events, s.play(restart.name, calm, restart.change))
		}
		s.checkNotes()
		return events
	})
	slowestStop := column[event]{"slowest stop, s", "%.1f", func(e event) float64 { return e.slowestStop.Seconds() }}
	for n, restart := range restartKinds {
		all := collect(both, func(s series[[]event]) series[event] {
			return series[event]{s.setup, collect(s.rounds, func(events []event) event { return events[n] })}
		})
		printTable(eventTitle(restart.name, cluster.nodes, users), all, event.interference, append(slices.Clip(eventColumns), slowestStop)...)
		for _, s := range all {
			printRatio("longest ack, to the calm one, "+s.setup.build.name, s.values(event.longestAck), s.values(event.longestCalmAck))
		}
		printBuildRatios("longest ack", all, event.longestAck)
		printBuildRatios("longest offline", all, event.longestOffline)
	}
}

// restartNewFirst does what the Helm chart's rollout does: all new nodes start, and ten seconds later all old ones stop.
func restartNewFirst(s *stage) time.Duration {
	s.parallel(len(s.spares), len(s.spares), func(n int) { s.check(s.spares[n].Start(s.ctx)) })
	s.crowd.SetServers(urlsOf(slices.Concat(s.nodes, s.spares)))
	s.sleep(10 * time.Second)
	s.crowd.SetServers(urlsOf(s.spares))
	took := s.stopTogether(s.nodes...)
	s.nodes, s.spares = s.spares, s.nodes
	return took
}

func restartInPlace(s *stage) (slowest time.Duration) {
	for n, node := range s.nodes {
		s.crowd.SetServers(urlsOf(slices.Concat(s.nodes[:n], s.nodes[n+1:])))
		slowest = max(slowest, s.stopTogether(node))
		s.check(node.Start(s.ctx))
		s.crowd.SetServers(urlsOf(s.nodes))
		s.sleep(3 * time.Second)
	}
	return slowest
}

func (s *stage) stopTogether(nodes ...*local.Node) time.Duration {
	began := time.Now()
	s.parallel(len(nodes), len(nodes), func(n int) { nodes[n].Stop() })
	return time.Since(began)
}
