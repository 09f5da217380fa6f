package assembly

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weftsync/weft/internal/observe/journal"
	"github.com/weftsync/weft/internal/text/shorttext"
)

const (
	// incidentWindow is how long a node's death or hang, or a failure of Redis, is reported.
	incidentWindow = 10 * time.Minute
	// incidentTimeout bounds the reading of the events, so that the other checks are shown while Redis is down.
	incidentTimeout = time.Second
	// maxIncidents limits how many nodes are named.
	maxIncidents = 10
	// unknownIncidents begins the line that says that the events cannot be read.
	unknownIncidents = "nodes: it is not known whether any has died or hung: "
)

// eventSource lists the events of all nodes of a cluster, some at a time.
type eventSource interface {
	Events(ctx context.Context, after string) ([]journal.Entry, error)
}

// recentIncidents returns a line for each node that has recently died or hung, after those about Redis. It reads the
// cluster's events, so a node also knows what has happened before it started.
func recentIncidents(source eventSource, hasArchive bool) []string {
	ctx, cancel := context.WithTimeout(context.Background(), incidentTimeout)
	defer cancel()
	since := time.Now().Add(-incidentWindow)
	var events []journal.Entry
	// A node reports that it has left shortly before the others report that it is gone.
	after := strconv.FormatInt(since.Add(-time.Minute).UnixMilli(), 10)
	for {
		some, err := source.Events(ctx, after)
		if err != nil {
			return []string{unknownIncidents + shorttext.OneLine(err)}
		}
		if len(some) == 0 {
			outage, ofNodes := splitOutage(events)
			return slices.Concat(lossLines(events, hasArchive), outageLines(outage), incidentLines(ofNodes, since))
		}
		after = some[len(some)-1].ID
		events = append(events, slices.DeleteFunc(some, func(e journal.Entry) bool { return e.Kind != journal.Node && e.Kind != journal.Ownership })...)
	}
}

// incidentLines describes the deaths and hangs among the nodes' events since a time, latest first.
func incidentLines(events []journal.Entry, since time.Time) (lines []string) {
	left, died := map[string]bool{}, map[string]bool{}
	for _, e := range events {
		left[e.Subject] = left[e.Subject] || e.Cause == "left"
		died[e.Subject] = died[e.Subject] || e.Cause == "died"
	}
	reported := map[string]bool{}
	for _, e := range slices.Backward(events) {
		var what string
		switch {
		case e.Time.Before(since):
		case e.Cause == "died" && !left[e.Subject]: // the others also notice the exit of a node that has left
			what = "died or stopped answering at %s: check its log, and whether it was killed for its memory or its machine failed"
		case (e.Cause == "lease expired" || e.Cause == "lease lapsed" || e.Cause == journal.LostRedis) && (left[e.Subject] || !died[e.Subject]):
			what = "hung or could not reach Redis at %s: check its log, its CPU limit and its network"
		}
		name := nodeName(e.Subject)
		if what == "" || reported[name] {
			continue
		}
		reported[name] = true
		if len(lines) < maxIncidents {
			lines = append(lines, fmt.Sprintf("nodes: %q "+what, name, e.Time.UTC().Format(time.RFC3339)))
		}
	}
	if more := len(reported) - len(lines); more > 0 {
		lines = append(lines, fmt.Sprintf("nodes: %d more have died or hung: the admin page lists the events", more))
	}
	return lines
}

// nodeName returns the name in a node's id, which ends with a dot and a suffix for each run.
func nodeName(id string) string {
	name, _, _ := strings.CutLast(id, ".")
	return name
}
