package wsconn

import (
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weftsync/weft/internal/observe/histogram"
	"github.com/weftsync/weft/internal/observe/journal"
	"github.com/weftsync/weft/internal/observe/overload"
	"github.com/weftsync/weft/room"
)

// closeReason is why a connection ended, for use as a metric label.
type closeReason int

const (
	closedByPeer   closeReason = iota // the peer sent a close frame
	closedGone                        // the peer went away without one
	closedByRoom                      // closed by the room or the application, or shut down
	closedSlow                        // its queue was full
	closedStalled                     // a write made no progress
	closedDead                        // no answer to a ping
	closedBadFrame                    // not WebSocket
	closedBadText                     // not UTF-8
	closedBinary                      // a binary message
	closedTooBig                      // a message over the size limit
	closedDrained                     // closed by a drain
	closedOld                         // reached its maximum age
	closedLate                        // a message did not arrive in time
	closedMemory                      // too slow while holding memory that others needed
	closedLimited                     // exceeded a rate limit
	closeReasons

	stillOpen closeReason = -1
)

var closeLabels = [closeReasons]string{
	"peer", "gone", "room", "slow_consumer", "write_timeout", "ping_timeout", "bad_frame", "bad_text", "binary", "too_big", "drain", "max_age", "message_timeout", "memory", "limited",
}

// closeDescriptions and limitDescriptions are what people read in the event history.
var closeDescriptions = [closeReasons]string{
	closedByPeer:   "the client disconnected",
	closedGone:     "the connection was lost",
	closedByRoom:   "the server closed the connection",
	closedSlow:     "the client was too slow to keep up",
	closedStalled:  "a write timed out",
	closedDead:     "the client did not answer a ping",
	closedBadFrame: "the client sent an invalid WebSocket frame",
	closedBadText:  "the client sent text that is not UTF-8",
	closedBinary:   "the client sent a binary message",
	closedTooBig:   "the client sent a message that is too large",
	closedDrained:  "the node was draining",
	closedOld:      "the connection reached its maximum age",
	closedLate:     "a message took too long to arrive",
	closedMemory:   "the server was low on memory",
	closedLimited:  "the client exceeded a rate limit",
}

var limitDescriptions = [limits]string{
	sessionsLimit: "too many sessions for one client",
	framesLimit:   "too many messages per second",
	bytesLimit:    "too many bytes per second",
	joinsLimit:    "too many joins per second",
	addressLimit:  "too many connections from one address or user",
}

type metrics struct {
	connections                       prometheus.Gauge
	accepted, received, receivedBytes prometheus.Counter
	sent, sentBytes, writes           prometheus.Counter
	joins, perWrite                   prometheus.Histogram
	closes                            [closeReasons]prometheus.Counter
	refusals                          [refusalReasons]prometheus.Counter
	limited                           [limits]prometheus.Counter
}

// newMetrics makes the metrics and registers them, unless reg is nil.
func newMetrics(reg prometheus.Registerer, remaining func() float64, load *overload.Gauge) (*metrics, error) {
	var all []prometheus.Collector
	counter := func(name, help string) prometheus.Counter {
		c := prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
		all = append(all, c)
		return c
	}
	m := &metrics{
		connections:   prometheus.NewGauge(prometheus.GaugeOpts{Name: "weft_connections", Help: "Open sockets."}),
		accepted:      counter("weft_connections_accepted_total", "Sockets that were upgraded."),
		received:      counter("weft_messages_received_total", "Messages read from sockets."),
		receivedBytes: counter("weft_received_bytes_total", "Bytes read from sockets."),
		sent:          counter("weft_frames_sent_total", "Frames written to sockets."),
		sentBytes:     counter("weft_sent_bytes_total", "Bytes written to sockets."),
		writes:        counter("weft_writes_total", "Writes to sockets; frames per write shows how well batching works."),
		joins: prometheus.NewHistogram(histogram.Seconds("weft_join_seconds",
			"How long clients took to join: from the arrival of the request until it was authorized, the room had the session, and the socket was open. Refusals do not count.")),
		perWrite: prometheus.NewHistogram(histogram.Counts("weft_frames_per_write", "Frames that were written to a socket together.")),
	}
	closes := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "weft_closes_total", Help: "Closed sockets, by reason."}, []string{"reason"})
	for i := range m.closes {
		m.closes[i] = closes.WithLabelValues(closeLabels[i])
	}
	refused := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "weft_upgrades_refused_total", Help: "Requests that were answered with an HTTP status instead of an upgrade, by reason."}, []string{"reason"})
	for i := range m.refusals {
		m.refusals[i] = refused.WithLabelValues(refusalTable[i].label)
	}
	limited := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "weft_limited_total", Help: "Sockets refused or closed because a limit was exceeded, by limit."}, []string{"limit"})
	for i := range m.limited {
		m.limited[i] = limited.WithLabelValues(limitLabels[i])
	}
	left := prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "weft_drain_sockets_remaining", Help: "Sockets still open during shutdown; 0 before it."}, remaining)
	all = append(all, m.joins, m.perWrite, m.connections, closes, refused, limited, left, overloadMetric(load, overload.Node), overloadMetric(load, overload.Redis))
	if reg == nil {
		return m, nil
	}
	for _, c := range all {
		if err := reg.Register(c); err != nil {
			return nil, err
		}
	}
	return m, nil
}

func overloadMetric(load *overload.Gauge, cause overload.Cause) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "weft_overloaded", ConstLabels: prometheus.Labels{"cause": string(cause)},
		Help: "1 while the node is so far behind that users can tell, by cause: its own CPU (node), or Redis.",
	}, func() float64 {
		if load.Overloaded() == cause {
			return 1
		}
		return 0
	})
}

func (s *Server) countClose(r closeReason) {
	s.metrics.closes[r].Inc()
	s.config.env.Journal.Note(journal.Entry{Kind: journal.Closed, Cause: closeLabels[r], Description: closeDescriptions[r]})
}

func (s *Server) countLimit(l limit) {
	s.metrics.limited[l].Inc()
	s.config.env.Journal.Note(journal.Entry{Kind: journal.Limited, Cause: limitLabels[l], Description: limitDescriptions[l]})
}

// NewRoomTimings registers histograms and returns them for use as the Timings of a [room.Config].
func NewRoomTimings(reg prometheus.Registerer) (room.Timings, error) {
	acks := prometheus.NewHistogramVec(histogram.Seconds("weft_ack_seconds",
		"How long edits took: from when a document patch was read from its socket until the ack was handed to that socket."), []string{"path"})
	broadcasts := prometheus.NewHistogram(histogram.Seconds("weft_broadcast_seconds",
		"How long other clients waited for an edit: from when a document patch was read from its socket until it was handed to the sockets of all others in the room."))
	saves := prometheus.NewHistogram(histogram.Seconds("weft_checkpoint_seconds",
		"How long saving a room took: from when the snapshot was given to the storage until it was stored. Failures do not count."))
	return room.Timings{Ack: acks.WithLabelValues("local"), Broadcast: broadcasts, Save: saves},
		errors.Join(reg.Register(acks), reg.Register(broadcasts), reg.Register(saves))
}

// RegisterRooms registers metrics for a room manager's stats.
func RegisterRooms(reg prometheus.Registerer, stats func() room.Stats) error {
	return reg.Register(roomCollector(stats))
}

type roomCollector func() room.Stats

func desc(name, help string) *prometheus.Desc { return prometheus.NewDesc(name, help, nil, nil) }

var roomMetrics = []struct {
	desc  *prometheus.Desc
	kind  prometheus.ValueType
	value func(room.Stats) float64
}{
	{desc("weft_rooms", "Rooms in memory."), prometheus.GaugeValue, func(s room.Stats) float64 { return float64(s.Rooms) }},
	{desc("weft_sessions", "Sessions in rooms."), prometheus.GaugeValue, func(s room.Stats) float64 { return float64(s.Sessions) }},
	{desc("weft_rooms_unsaved", "Rooms whose last save failed: their changes may be in memory only."), prometheus.GaugeValue, func(s room.Stats) float64 { return float64(len(s.Unsaved)) }},
	{desc("weft_room_messages_total", "Patches and reconnects handled by rooms."), prometheus.CounterValue, func(s room.Stats) float64 { return float64(s.Received) }},
	{desc("weft_room_deliveries_total", "Messages handed to sockets by rooms."), prometheus.CounterValue, func(s room.Stats) float64 { return float64(s.Deliveries) }},
	{desc("weft_room_violations_total", "Malformed messages; each sender was disconnected."), prometheus.CounterValue, func(s room.Stats) float64 { return float64(s.Violations) }},
	{desc("weft_room_stale_edits_total", "Edits that built on a value which had changed; their pages merge them and send them again."), prometheus.CounterValue, func(s room.Stats) float64 { return float64(s.StaleEdits) }},
	{desc("weft_room_slow_sessions_total", "Sessions closed because too much waited behind a large diff."), prometheus.CounterValue, func(s room.Stats) float64 { return float64(s.Slow) }},
	{desc("weft_room_panics_total", "Messages that made the room's engine panic; each sender was disconnected."), prometheus.CounterValue, func(s room.Stats) float64 { return float64(s.Panics) }},
	{desc("weft_room_loads_total", "Rooms loaded."), prometheus.CounterValue, func(s room.Stats) float64 { return float64(s.Loads) }},
	{desc("weft_room_load_failures_total", "Rooms that could not be loaded."), prometheus.CounterValue, func(s room.Stats) float64 { return float64(s.LoadFailures) }},
	{desc("weft_room_saves_total", "Rooms saved."), prometheus.CounterValue, func(s room.Stats) float64 { return float64(s.Saves) }},
	{desc("weft_room_save_failures_total", "Saves that failed; each is tried again."), prometheus.CounterValue, func(s room.Stats) float64 { return float64(s.SaveFailures) }},
	{desc("weft_checkpoint_age_seconds", "Age of the oldest acknowledged edit that is not saved yet; 0 if all are saved."), prometheus.GaugeValue, func(s room.Stats) float64 {
		if s.OldestChange.IsZero() {
			return 0
		}
		return max(0, time.Since(s.OldestChange).Seconds())
	}},
	{desc("weft_room_save_seconds_total", "Time that successful saves took."), prometheus.CounterValue, func(s room.Stats) float64 { return s.SaveTime.Seconds() }},
}

func (roomCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, m := range roomMetrics {
		ch <- m.desc
	}
}

func (c roomCollector) Collect(ch chan<- prometheus.Metric) {
	s := c()
	for _, m := range roomMetrics {
		ch <- prometheus.MustNewConstMetric(m.desc, m.kind, m.value(s))
	}
}
