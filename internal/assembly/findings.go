package assembly

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/storage/writebehind"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/roomhttp"
)

// findingsTimeout bounds the questions to Redis, so that the API answers while Redis does not.
const findingsTimeout = 2 * time.Second

// findingAnnouncer is a cluster's [driver.Peers].
type findingAnnouncer interface {
	AnnounceFindings(findings func() []driver.Finding)
}

// shareFindings makes the results of this node's checks part of every node's [driver.Host.Findings].
func (n *Node) shareFindings() {
	if peers, ok := n.Host().Driver().Peers.(findingAnnouncer); ok {
		peers.AnnounceFindings(n.Health.findings)
	}
}

// findings returns what /readyz?verbose knows on any node, and the nodes' states, in terms of what users notice.
func (n *Node) findings(ctx context.Context) (list []roomhttp.Finding) {
	ctx, cancel := context.WithTimeout(ctx, findingsTimeout)
	defer cancel()
	var found, past []driver.Finding
	if host := n.Host().Driver(); host.Findings != nil {
		found = host.Findings(ctx)
		_, hasArchive := n.Host().ArchiveStatus()
		past = explainAll(recentIncidents(host.Node, hasArchive))
	} else {
		found = append(n.localFindings(), n.Health.findings()...)
	}
	if Phase(n.Health.phase.Load()) == ShuttingDown {
		found = append(found, driver.Finding{Effect: driver.Interrupted, Cause: "this node is shutting down"})
	}
	for _, f := range slices.Concat(found, n.nodeFindings(ctx), past) {
		severity := roomhttp.Warning
		if f.Effect.Critical {
			severity = roomhttp.Critical
		}
		list = append(list, roomhttp.Finding{Severity: severity, Effect: f.Effect.Text, Cause: f.Cause, Advice: f.Advice, Nodes: f.Nodes})
	}
	return list
}

// localFindings returns the reasons why a single node's rooms are not ready, except for its state.
func (n *Node) localFindings() []driver.Finding {
	if lines := n.fence.lines(); lines != nil {
		return []driver.Finding{{Effect: driver.RoomsClosed, Cause: lines[0], Advice: []string{"send people to the node that has the archive"}}}
	}
	rooms, ok := n.Host().(*room.Manager)
	if !ok || n.archived() || n.hasAppStorage() { // those storages have a check
		return nil
	}
	list := unsavedFindings(unsavedLines(rooms.Stats().Unsaved))
	if !rooms.Driver().HasSpace(0) {
		list = append(list, n.fullFinding("the data folder", errLittleSpace))
	}
	return list
}

// errLittleSpace is why a folder refuses files before its disk is full.
var errLittleSpace = errors.New("less than 5 % of its disk is free, and the rest is reserved for edits")

// fullFinding describes a storage without space. Edits that are not saved for that reason have findings of their own.
func (n *Node) fullFinding(storage string, why error) driver.Finding {
	effect := driver.WorkAtRisk
	if n.Files != nil {
		effect = driver.NoUploads
	}
	return driver.Finding{Effect: effect, Cause: storage + " is out of space: " + shorttext.OneLine(why), Advice: []string{"enlarge its disk or raise its quota"}}
}

func unsavedFindings(lines []string) []driver.Finding {
	if len(lines) == 0 {
		return nil
	}
	return []driver.Finding{{Effect: driver.SomeNotSaved, Cause: strings.Join(lines, "\n"), Advice: []string{"check that the storage is available and has space"}}}
}

// nodeFindings names the nodes that are out of service.
func (n *Node) nodeFindings(ctx context.Context) (list []driver.Finding) {
	var nodes []driver.NodeInfo
	if host := n.Host().Driver(); host.Cluster != nil {
		nodes, _ = host.Cluster.Nodes(ctx) // it reads only the gossip
	} else {
		nodes = []driver.NodeInfo{{Name: n.Name(), State: host.Single.State()}}
	}
	effect := driver.FewerNodes
	if !slices.ContainsFunc(nodes, func(node driver.NodeInfo) bool { return node.State == driver.NodeActive }) {
		effect = driver.PeopleRefused
	}
	for _, node := range nodes {
		if node.State != driver.NodeActive {
			list = append(list, driver.Finding{
				Effect: effect, Cause: fmt.Sprintf("the node %q is %s", node.Name, node.State),
				Advice: []string{"unless it is shutting down, run weft uncordon to return it to service"},
			})
		}
	}
	return list
}

// findings explains the lines of the checks that are about this node.
func (h *Health) findings() (list []driver.Finding) {
	for _, line := range h.missingKeys() {
		list = append(list, driver.FindingOf(driver.PeopleRefused, line))
	}
	h.mu.Lock()
	checks := slices.Clone(h.checks)
	h.mu.Unlock()
	for _, c := range checks {
		switch {
		case c.findings != nil:
			list = append(list, c.findings()...)
		case c.name == clusterCheck, c.name == incidentsCheck: // see [Node.findings]
		case c.name == roomsCheck:
			list = append(list, unsavedFindings(c.notes())...)
		default:
			list = append(list, explainAll(c.notes())...)
		}
	}
	return list
}

// explainAll explains those of a check's lines that report a problem.
func explainAll(lines []string) (list []driver.Finding) {
	for _, line := range lines {
		if !strings.HasSuffix(line, ": ok") && !strings.HasPrefix(line, unknownIncidents) { // the latter follows from an outage of Redis
			list = append(list, explain(line))
		}
	}
	return list
}

// explain turns a check's line into a finding, by the topic that the line begins with.
func explain(line string) driver.Finding {
	topic, text, _ := strings.Cut(line, ": ")
	with := func(effect driver.Effect, cause, advice string) driver.Finding {
		return driver.Finding{Effect: effect, Cause: cause, Advice: []string{advice}}
	}
	switch {
	case topic == "pages":
		return driver.FindingOf(driver.PeopleRefused, text)
	case topic == redisTopic:
		return explainRedis(text)
	case topic == "nodes" && strings.HasPrefix(text, `"`):
		return driver.FindingOf(driver.Interrupted, "the node "+text)
	case topic == "nodes":
		return driver.FindingOf(driver.Interrupted, text)
	case topic == SecretsCheck:
		return with(driver.Unnoticed, "the previous secret stays in use, because "+text, "keep the previous secret valid, and restart no node, until the file or the server is corrected")
	case topic == "authorizer":
		return with(driver.PeopleRefused, "the authorizer is "+text, "check the authorizer's server and the network")
	case topic == "wal" && strings.HasPrefix(text, "slow"):
		return with(driver.Slow, "the write-ahead log is "+text, "check the load on its disk or database")
	case topic == "wal": // edits wait unacknowledged, as they do while Redis is full
		return with(driver.NotSaved, "the write-ahead log is "+text, "check that its disk or database is available and has space")
	case topic == "archive" && strings.HasPrefix(text, writebehind.RollbackHeading):
		cause, steps, _ := strings.Cut(text, ": ")
		return driver.Finding{Effect: driver.WorkLost, Cause: "the archive " + cause, Advice: strings.Split(steps, "; ")}
	case topic == "archive":
		return with(driver.ArchiveBehind, "the archive is "+text, "check its credentials, its space and the network; weft doctor tests them")
	}
	return driver.FindingOf(driver.Unnoticed, line)
}
