package assembly

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weftsync/weft/internal/observe/histogram"
	"github.com/weftsync/weft/internal/storage/wal"
	"github.com/weftsync/weft/internal/text/setting"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive"
)

// prepareWAL creates and reads the log's folder or table. It comes before the archive is taken, so that a node whose log
// cannot work displaces no running node.
func (n *Node) prepareWAL(ctx context.Context, a *archive.Archive) error {
	segments := a.Traits().Log().Segments
	switch place := n.Rooms.WAL; place {
	case "":
		return nil
	case room.WALInStorage:
	default:
		segments = wal.NewFolder(place)
	}
	return n.AwaitArchive(ctx, func(ctx context.Context) error { return wal.Preflight(ctx, segments, a.ID()) })
}

// unfitWAL returns the error for a log that cannot be opened.
func (n *Node) unfitWAL(err error) error {
	return n.Env.Spelling.Invalid(setting.WAL, fmt.Errorf("%w; or set %s, with which a crash loses the latest edits", err, n.Env.Spelling.Of(setting.WALOff)))
}

// openWAL opens the manager's log.
func (n *Node) openWAL(ctx context.Context, rooms *room.Manager) error {
	err := rooms.OpenWAL(ctx)
	switch {
	case errors.Is(err, wal.ErrUnfit):
		return n.unfitWAL(err)
	case err == nil || !n.archived():
		return err
	}
	return n.WithinStart(ctx, rooms.OpenWAL)
}

// timeWAL returns the metric of the log's syncs, or nil without a log.
func (n *Node) timeWAL() room.Observer {
	if n.Rooms.WAL == "" {
		return nil
	}
	syncs := prometheus.NewHistogram(histogram.Seconds("weft_wal_sync_seconds", "How long the syncs or commits of the write-ahead log took."))
	n.Metrics.MustRegister(syncs)
	return syncs
}

// watchWAL adds the log's metrics and health checks. A failing log is no reason to send clients away from the only
// node.
func (n *Node) watchWAL(stats func() room.Stats) {
	if n.Rooms.WAL == "" {
		return
	}
	n.Metrics.MustRegister(
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "weft_wal_bytes", Help: "Size of the write-ahead log."},
			func() float64 { return float64(stats().WALBytes) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "weft_wal_lag_seconds", Help: "Age of the oldest change that the write-ahead log has not synced or committed."},
			func() float64 { return stats().WALLag.Seconds() }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "weft_wal_failures_total", Help: "Failed writes and syncs of the write-ahead log."},
			func() float64 { return float64(stats().WALFailures) }))
	n.Health.AddCheck("wal", func() []string {
		switch now := stats(); {
		case now.WALErr != nil:
			return []string{"wal: failing: " + shorttext.OneLine(now.WALErr)}
		case now.WALSlow > 0:
			return []string{"wal: slow: a change has waited " + now.WALSlow.Round(100*time.Millisecond).String() + " to become durable"}
		}
		return nil
	})
}
