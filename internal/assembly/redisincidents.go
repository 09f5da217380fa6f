package assembly

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/observe/journal"
)

// The nodes can store their events about Redis only once it is back. So these events count however old their own times are.

// Parts of the lines about Redis, by which [explainRedis] knows them.
const (
	redisTopic     = "redis"
	redisWasAway   = "Redis was away"
	otherRoomsLost = "every other room is lost"
)

// splitOutage separates the events that an outage of Redis explains from the others. A node that has lost Redis is itself
// at fault if another node, which still had Redis, saw its lease expire.
func splitOutage(events []journal.Entry) (outage, others []journal.Entry) {
	lostRedis, witnessLostRedis := map[string]bool{}, map[string]bool{}
	for _, e := range events {
		if e.Cause == journal.LostRedis {
			lostRedis[e.Subject], witnessLostRedis[e.Node] = true, true
		}
	}
	// After an outage, one node may renew its lease later than the others.
	others = slices.DeleteFunc(slices.Clone(events), func(e journal.Entry) bool {
		return e.Cause == "lease expired" && lostRedis[e.Subject] && witnessLostRedis[e.Node]
	})
	atFault := map[string]bool{}
	for _, e := range others {
		atFault[e.Subject] = atFault[e.Subject] || e.Cause == "lease expired"
	}
	others = slices.DeleteFunc(others, func(e journal.Entry) bool {
		explained := e.Cause == journal.LostRedis && !atFault[e.Subject]
		if explained {
			outage = append(outage, e)
		}
		return explained
	})
	return outage, others
}

// outageLines returns one line for all the times at which nodes have lost Redis, or none.
func outageLines(outage []journal.Entry) []string {
	if len(outage) == 0 {
		return nil
	}
	names := map[string]bool{}
	for _, e := range outage {
		names[nodeName(e.Subject)] = true
	}
	sorted := slices.Sorted(maps.Keys(names))
	if more := len(sorted) - maxIncidents; more > 0 {
		sorted = append(sorted[:maxIncidents], fmt.Sprint(more, " more"))
	}
	return []string{fmt.Sprintf("%s: %s or refused writes at %s, as seen from %s: check Redis's log, its machine and the network to it",
		redisTopic, redisWasAway, latestTime(outage), strings.Join(sorted, ", "))}
}

// lossLines returns one line about the data that Redis has lost and what was restored, or none.
func lossLines(events []journal.Entry, hasArchive bool) []string {
	var losses []journal.Entry
	partitions, rooms := map[int]bool{}, 0
	for _, e := range events {
		switch e.Cause {
		case journal.RedisEmptied, journal.RedisRolledBack:
			losses = append(losses, e)
			for _, n := range e.Partitions {
				partitions[n] = true
			}
		case journal.RoomRestored:
			rooms += e.Count
		}
	}
	if len(losses) == 0 {
		return nil
	}
	what, otherRooms := "lost its latest writes", "other rooms are as Redis has them"
	advice := "check Redis's log for a failover or a restart"
	if slices.ContainsFunc(losses, func(e journal.Entry) bool { return e.Cause == journal.RedisEmptied }) {
		what, otherRooms = "lost its data and came back empty", otherRoomsLost
		advice = "check that Redis keeps its append-only file on a lasting disk, and see docs/recovery.md#redis-or-the-data-folder-has-lost-rooms"
	}
	if hasArchive {
		otherRooms = "other rooms come back from the archive"
	}
	return []string{fmt.Sprintf("%s: Redis %s at %s, in %s. The nodes restored %s from their memory, and %s: %s",
		redisTopic, what, latestTime(losses), counted(len(partitions), "partition"), counted(rooms, "room"), otherRooms, advice)}
}

// explainRedis turns a line about Redis, without its topic, into a finding.
func explainRedis(text string) driver.Finding {
	switch {
	case strings.HasPrefix(text, redisWasAway):
		return driver.FindingOf(driver.Interrupted, text)
	case strings.Contains(text, otherRoomsLost):
		return driver.FindingOf(driver.WorkLost, text)
	}
	return driver.FindingOf(driver.WorkAtRisk, text)
}

func latestTime(events []journal.Entry) string {
	latest := slices.MaxFunc(events, func(a, b journal.Entry) int { return a.Time.Compare(b.Time) })
	return latest.Time.UTC().Format(time.RFC3339)
}

func counted(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
