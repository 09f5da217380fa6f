package cluster

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weftsync/weft/cluster/internal/archiver"
	"github.com/weftsync/weft/cluster/internal/delivery"
	"github.com/weftsync/weft/cluster/internal/edge"
	"github.com/weftsync/weft/cluster/internal/lease"
	"github.com/weftsync/weft/cluster/internal/owner"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/room"
)

// stats counts what a node does.
type stats struct {
	hasKeys  atomic.Pointer[func() bool]             // see [peers]; nil means that the node has keys
	findings atomic.Pointer[func() []driver.Finding] // see [peers]; may be nil

	refusedForSpace atomic.Pointer[time.Time] // when Redis last had no space for a backend's request

	edge     edge.Counts
	delivery delivery.Counts
	owner    owner.Counts
	archive  archiver.Counts
	leases   lease.Counts
	rejoins  atomic.Int64
	times    []prometheus.Collector // read-only after startup
}

// Stats extends [room.Stats] with a node's cluster statistics. Sessions counts sessions with a
// socket on this node, and Rooms counts rooms that it owns and has in memory.
type Stats struct {
	room.Stats
	Node            string // incarnation
	LeaseValid      bool
	OwnedPartitions int
	BufferedBytes   int64 // session data waiting for Redis and the owners
	Takeovers       int64 // partitions claimed from a dead owner
	HandOvers       int64 // partitions given to another node
	Fenced          int64 // partitions lost to another node
	StaleSaves      int64 // checkpoints refused because another node is the owner
	Rebirths        int64 // times the node had to start a new incarnation
}

// Stats returns the current statistics.
func (n *Node) Stats() Stats {
	s, i := &n.stats, n.current.Load()
	return Stats{
		Stats: room.Stats{
			Rooms: s.owner.Rooms.Sum(), Sessions: i.edge.Sessions(),
			Received: s.edge.Received.Load(), Deliveries: s.edge.Deliveries.Load(), Violations: s.edge.Violations.Load(), Slow: s.edge.Slow.Load(), Panics: s.owner.Panics.Load(),
			StaleEdits: s.owner.StaleEdits.Load(), Loads: s.owner.Loads.Load(), LoadFailures: s.owner.LoadFailures.Load(),
			Saves: s.owner.Saves.Load(), SaveFailures: s.owner.SaveFailures.Load(), SaveTime: time.Duration(s.owner.SaveTime.Load()),
			OldestChange: i.oldestChange(), Unsaved: i.archiver.Unsaved(),
		},
		Node: i.ID, LeaseValid: i.Lease.Valid(), OwnedPartitions: i.ownership.Partitions(),
		BufferedBytes: i.edge.Buffered(),
		Takeovers:     s.owner.Takeovers.Load(), HandOvers: s.owner.HandOvers.Load(), Fenced: s.owner.Fenced.Load(),
		StaleSaves: s.owner.StaleSaves.Load(), Rebirths: s.rejoins.Load(),
	}
}

// metric is one exported value.
type metric struct {
	desc  *prometheus.Desc
	kind  prometheus.ValueType
	value func() float64
}

// metrics exports a node's stats to Prometheus.
type metrics []metric

func (m metrics) Describe(ch chan<- *prometheus.Desc) {
	for _, x := range m {
		ch <- x.desc
	}
}

func (m metrics) Collect(ch chan<- prometheus.Metric) {
	for _, x := range m {
		ch <- prometheus.MustNewConstMetric(x.desc, x.kind, x.value())
	}
}

func (n *Node) register(reg prometheus.Registerer) error {
	if reg == nil {
		return nil
	}
	var m metrics
	add := func(kind prometheus.ValueType, name, help string, value func() float64) {
		m = append(m, metric{prometheus.NewDesc("weft_cluster_"+name, help, nil, nil), kind, value})
	}
	gauge := func(name, help string, value func() float64) { add(prometheus.GaugeValue, name, help, value) }
	counter := func(name, help string, value *atomic.Int64) {
		add(prometheus.CounterValue, name, help, func() float64 { return float64(value.Load()) })
	}
	seconds := func(name, help string, value *atomic.Int64) {
		add(prometheus.CounterValue, name, help, func() float64 { return time.Duration(value.Load()).Seconds() })
	}
	s := &n.stats
	gauge("lease_valid", "1 while this node's lease is valid; without it the node sends nothing to clients.", func() float64 {
		if n.current.Load().Lease.Valid() {
			return 1
		}
		return 0
	})
	gauge("owned_partitions", "Partitions that this node owns.", func() float64 { return float64(n.current.Load().ownership.Partitions()) })
	gauge("buffered_bytes", "Bytes from sessions waiting for Redis and the owners.", func() float64 { return float64(n.current.Load().edge.Buffered()) })
	gauge("members", "Nodes in the gossip, this one included.", func() float64 {
		return float64(len(n.current.Load().gossip.Members()))
	})
	gauge("redis_full", "Redis servers that are full (at most 1 without Redis Cluster); client messages for their rooms wait.", func() float64 {
		return float64(len(n.current.Load().Headroom.Full()))
	})
	gauge("strangers", "Nodes with a lease in this Redis that gossip has never seen: two clusters may share their rooms.", func() float64 {
		return float64(n.current.Load().audit.Strangers())
	})
	gauge("stopped_partitions", "Partitions stopped on this node because it cannot read some of their data in Redis.", func() float64 {
		return float64(len(n.current.Load().ownership.Stopped()))
	})
	gauge("damaged_rooms", "Rooms of the whole cluster that stay closed because their data in Redis is damaged.", func() float64 {
		return float64(n.current.Load().damaged.Rooms().Count)
	})
	gauge("format_version", "Format version in which this node writes shared data.", func() float64 {
		return float64(n.current.Load().versions.written())
	})
	gauge("peers_unreachable", "Nodes in the gossip whose peer port this node cannot reach; their deaths are noticed late.", func() float64 {
		return float64(n.current.Load().deathWatch.Unreached())
	})
	counter("appended_total", "Batches that were appended to logs.", &s.edge.Appended)
	counter("append_errors_total", "Appends with an unknown outcome; they are retried.", &s.edge.AppendErrors)
	counter("log_full_total", "Appends refused because a partition's log is full: its owner does not keep up.", &s.edge.LogFull)
	counter("retransmits_total", "Times that unconfirmed batches were appended again.", &s.edge.Retransmits)
	counter("held_total", "Messages that had to wait because their session had too much data in flight.", &s.edge.Throttled)
	counter("applied_total", "Log entries that this node read as an owner.", &s.owner.Applied)
	counter("duplicates_total", "Log entries skipped because they were already applied.", &s.owner.Duplicates)
	counter("unreadable_total", "Times that something in Redis could not be read: a partition has stopped, or a large message was lost.", &s.owner.Unreadable)
	counter("panics_total", "Messages that made the engine panic.", &s.owner.Panics)
	counter("endless_total", "Messages that hung the engine; each keeps a CPU busy until the node is restarted.", &s.owner.Hung)
	counter("emitted_total", "Entries put into the streams of other nodes.", &s.delivery.Emitted)
	counter("emit_errors_total", "Entries for other nodes with an unknown outcome; they are retried.", &s.delivery.EmitErrors)
	counter("linked_total", "Entries sent to other nodes over links instead of streams.", &s.delivery.Linked)
	counter("link_errors_total", "Links from other nodes to this one that could not be established.", &s.delivery.LinkErrors)
	counter("resent_total", "Times that Redis lost updates for other nodes and they were resent.", &s.delivery.Resent)
	counter("dropped_for_dead_total", "Entries for nodes that were declared dead.", &s.delivery.ToDead)
	counter("stale_bundles_total", "Updates dropped because their sender is no longer the owner.", &s.edge.StaleBundles)
	counter("gaps_total", "Times that sockets closed because updates for them were lost.", &s.edge.Gaps)
	counter("claims_total", "Partitions claimed.", &s.owner.Claims)
	counter("takeovers_total", "Partitions claimed from a node without a lease.", &s.owner.Takeovers)
	counter("handovers_total", "Partitions handed over to another node.", &s.owner.HandOvers)
	seconds("handover_seconds_total", "Time spent on handing over, from the last entry read until the next owner serves the rooms.", &s.owner.HandOverTime)
	counter("fenced_total", "Partitions lost to another node.", &s.owner.Fenced)
	counter("stale_saves_total", "Checkpoints refused because another node owns the partition.", &s.owner.StaleSaves)
	counter("restores_total", "Times that Redis lost some of a partition's data and its owner restored it.", &s.owner.Restored)
	counter("replayed_total", "Log entries replayed by a new owner.", &s.owner.Replayed)
	seconds("replay_seconds_total", "Time spent replaying log entries as a new owner.", &s.owner.ReplayTime)
	counter("lease_lapses_total", "Times that the lease was not renewed in time.", &s.leases.Lapsed)
	counter("rebirths_total", "Times that this node had to rejoin because it was declared dead.", &s.rejoins)
	counter("proved_dead_total", "Nodes whose death was proved by their closed ports.", &s.leases.ProvedDead)
	counter("declared_dead_total", "Nodes that this node declared dead.", &s.leases.DeclaredDead)
	counter("rebalanced_total", "Sockets that this node closed because it had many more than the others.", &s.edge.Rebalanced)
	errs := []error{reg.Register(m)}
	for _, c := range s.times {
		errs = append(errs, reg.Register(c))
	}
	return errors.Join(errs...)
}
