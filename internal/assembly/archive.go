package assembly

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/storage/wal"
	"github.com/weftsync/weft/internal/storage/writebehind"
	"github.com/weftsync/weft/internal/text/setting"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive"
)

// archiveAttemptTimeout bounds one attempt to reach the archive at startup.
const archiveAttemptTimeout = 15 * time.Second

// AwaitArchive repeats try until it succeeds, the archive needs an operator, or ctx ends. /readyz
// reports the wait.
func (n *Node) AwaitArchive(ctx context.Context, try func(context.Context) error) error {
	waitingFor := errors.New("waiting for the archive")
	n.Health.Wait(waitingFor)
	var last error
	for wait := (flow.Backoff{First: 100 * time.Millisecond, Max: 2 * time.Second}); ctx.Err() == nil; wait.Wait(ctx) {
		attempt, cancel := context.WithTimeout(ctx, archiveAttemptTimeout)
		err := try(attempt)
		cancel()
		switch {
		case err == nil:
			return nil
		case errors.Is(err, archive.ErrUnfit):
			return n.Env.Spelling.Invalid(setting.ArchiveURL, n.withLostArchiveAdvice(err))
		case errors.Is(err, wal.ErrUnfit):
			return n.unfitWAL(err)
		case last == nil && ctx.Err() == nil:
			n.Logger.Warn("waiting for the archive", "error", n.withLostArchiveAdvice(err))
		}
		if last == nil || ctx.Err() == nil {
			last = err
			n.Health.Wait(fmt.Errorf("%w: %w", waitingFor, err))
		}
	}
	if last != nil {
		waitingFor = fmt.Errorf("%w: %w", waitingFor, n.withLostArchiveAdvice(last))
	}
	return fmt.Errorf("%w while %w", context.Cause(ctx), waitingFor)
}

// WithinStart is AwaitArchive with a start timeout of its own, since a node may stand by for any time.
func (n *Node) WithinStart(ctx context.Context, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, n.StartTimeout, n.errStartTimeout())
	defer cancel()
	return n.AwaitArchive(ctx, try)
}

// withLostArchiveAdvice adds, in a cluster, the advice for a lost archive to an error about the archive.
func (n *Node) withLostArchiveAdvice(err error) error {
	if n.Cluster.Redis == nil {
		return err
	}
	return fmt.Errorf("%w; %s", err, driver.IfArchiveLost)
}

// watchArchive adds the metrics and the health checks of a host that has an archive.
func (n *Node) watchArchive(host room.Host) {
	if _, has := host.ArchiveStatus(); !has {
		return
	}
	status := func() room.ArchiveStatus {
		now, _ := host.ArchiveStatus()
		return now
	}
	gauge := func(name, help string, value func() float64) {
		n.Metrics.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value))
	}
	counter := func(name, help string, value func() int64) {
		n.Metrics.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help}, func() float64 { return float64(value()) }))
	}
	gauge("weft_archive_lag_seconds", "Age of the oldest change in this node's rooms that is not in the archive.", func() float64 { return status().Lag.Seconds() })
	gauge("weft_archive_pending_rooms", "Rooms of this node with changes that are not in the archive.", func() float64 { return float64(status().Pending) })
	gauge("weft_archive_copying_rooms", "Rooms of this node that have yet to be compared with the archive, as after switching it on.", func() float64 { return float64(status().Copying) })
	counter("weft_archive_writes_total", "Rooms written to the archive.", func() int64 { return status().Writes })
	counter("weft_archive_failures_total", "Failed attempts to use the archive.", func() int64 { return status().Failures })
	counter("weft_archive_cooled_total", "Unused rooms that left Redis.", func() int64 { return status().Cooled })
	counter("weft_archive_fetched_total", "Rooms loaded from the archive.", func() int64 { return status().Fetched })
	counter("weft_archive_rollbacks_total", "Times that this node found that the archive went back in time.", func() int64 { return status().Rollbacks })
	gauge("weft_archive_last_rollback_timestamp_seconds", "When any node last found that the archive went back in time, as a Unix time; 0 if none ever did.",
		func() float64 { return float64(max(status().WentBack.Unix(), 0)) })
	counter("weft_history_checks_total", "New snapshots in the archive that were compared with the one before plus the changes between them.", func() int64 { return status().Checks })
	counter("weft_history_mismatches_total", "Snapshots that differed from the one before plus the changes between them.", func() int64 { return status().Mismatches })
	n.Health.add(check{
		name: "archive",
		notes: func() []string {
			now, faults := status(), n.archiveFaults()
			now.Err = cmp.Or(faults.Unreadable, now.Err, faults.Load, faults.Full)
			return ArchiveLines(now, n.Cluster.ArchiveInterval)
		},
		findings: func() []driver.Finding { return n.archiveFindings(status()) },
	})
}

// archiveFaults returns the faults of the archive's store. A folder also counts as full while it refuses files.
func (n *Node) archiveFaults() (faults driver.ArchiveFaults) {
	if n.archive == nil { // a cluster has an application's storage
		return faults
	}
	faults = n.archive.Faults()
	if faults.Full == nil && faults.Unreadable == nil && !n.archive.HasSpace(0) {
		faults.Full = errLittleSpace
	}
	return faults
}

// archiveFindings says what users notice of the archive's state.
func (n *Node) archiveFindings(s room.ArchiveStatus) (list []driver.Finding) {
	faults := n.archiveFaults()
	switch {
	case faults.Unreadable != nil:
		list = append(list, driver.Finding{
			Effect: driver.OnlyOpenRooms, Cause: "the archive cannot be read: " + shorttext.OneLine(faults.Unreadable),
			Advice: []string{"check that it is running, its credentials and the network; weft doctor tests them"},
		})
	case faults.Load != nil:
		list = append(list, driver.Finding{
			Effect: driver.RoomsClosed, Cause: "a room cannot be loaded from the archive: " + shorttext.OneLine(faults.Load),
			Advice: []string{"the node's log names the room"},
		})
	}
	// That the archive is behind is a lesser effect of an outage, and no effect of a failed load.
	if faults.Unreadable != nil || faults.Load != nil && s.Pending == 0 {
		s = room.ArchiveStatus{WentBack: s.WentBack}
	}
	if faults.Full != nil {
		list = append(list, n.fullFinding("the archive", faults.Full))
	}
	return append(list, explainAll(ArchiveLines(s, n.Cluster.ArchiveInterval))...)
}

// ArchiveLines returns one line if the archive recently went back in time, and one if it fails or is
// behind. Neither is a reason to send clients elsewhere: rooms in use go on, and other nodes have the
// same archive.
func ArchiveLines(s room.ArchiveStatus, interval time.Duration) (lines []string) {
	if warning := writebehind.RollbackWarning(s.WentBack); warning != "" {
		lines = append(lines, "archive: "+warning)
	}
	behind := fmt.Sprintf("%s behind (rooms that wait: %d)", shorttext.Duration(s.Lag.Round(time.Second)), s.Pending)
	switch {
	case s.Err != nil && s.Pending > 0:
		lines = append(lines, "archive: failing, and "+behind+": "+shorttext.OneLine(s.Err))
	case s.Err != nil:
		lines = append(lines, "archive: failing: "+shorttext.OneLine(s.Err))
	case s.Lag > max(3*interval, 30*time.Second):
		lines = append(lines, "archive: "+behind)
	}
	return lines
}
