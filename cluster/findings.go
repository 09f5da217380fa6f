package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/weftsync/weft/cluster/internal/redishealth"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/text/shorttext"
)

// trouble is a sentence about a problem, with what users notice of it.
type trouble struct {
	effect driver.Effect
	text   string
}

// Troubles lists problems that need attention but do not keep the node from serving, one sentence
// each.
func (n *Node) Troubles() (list []string) {
	for _, t := range n.troubles() {
		list = append(list, t.text)
	}
	return list
}

func (n *Node) troubles() (list []trouble) {
	i := n.current.Load()
	add := func(effect driver.Effect, texts ...string) {
		for _, text := range texts {
			list = append(list, trouble{effect, text})
		}
	}
	if n.clients.RecentlyRejected() {
		add(driver.Slow, "Redis "+redishealth.AtMaxClients)
	}
	for _, master := range i.Load.SlowMasters() {
		effect, result := driver.Slow, "cursors move less often"
		if i.Load.RefusesRoomsOf(master) {
			effect, result = driver.PeopleRefused, "new pages are refused from its rooms"
		}
		add(effect, "the Redis master at "+master+" answers slowly, so "+result+": check its CPU, disk and network")
	}
	if i.archiver.Warmed() {
		add(driver.Unnoticed, "unused rooms stay in Redis, because of `weft archive warm`; `weft archive warm --undo` lets them leave again")
	}
	add(driver.RoomsClosed, i.archiver.Troubles()...)
	add(i.notSaved(), i.Headroom.Full()...)
	add(driver.BackendRefused, i.Headroom.FilledByWebhooks()...)
	add(driver.WorkAtRisk, i.Headroom.Evicting()...)
	if stalled, all := i.stalled(); !all { // see Stalled
		add(driver.SomeNotSaved, stalled...)
	}
	add(driver.SomeNotSaved, i.ownership.Troubles()...)
	add(driver.RoomsClosed, i.damageTroubles()...)
	add(driver.Unnoticed, i.audit.Troubles()...)
	return list
}

// notSaved is the effect of one Redis server that takes no edits.
func (i *incarnation) notSaved() driver.Effect {
	if i.Sharded() {
		return driver.SomeNotSaved
	}
	return driver.NotSaved
}

// ownFindings lists the problems that this node sees by itself. It does not ask Redis.
func (n *Node) ownFindings() (list []driver.Finding) {
	for _, t := range n.troubles() {
		list = append(list, driver.FindingOf(t.effect, t.text))
	}
	if len(n.current.Load().Headroom.Full()) == 0 { // otherwise that is the cause of both
		for _, text := range n.Stalled() {
			list = append(list, driver.FindingOf(driver.NotSaved, text))
		}
		list = append(list, n.spaceFindings()...)
	}
	return append(list, n.announcedFindings()...)
}

// announcedFindings are those of the parts around the node; see [peers.AnnounceFindings].
func (n *Node) announcedFindings() []driver.Finding {
	if findings := n.stats.findings.Load(); findings != nil {
		return (*findings)()
	}
	return nil
}

// findings implements [driver.Host.Findings].
func (n *Node) findings(ctx context.Context) []driver.Finding {
	return withoutConsequences(n.gatherFindings(ctx))
}

// withoutConsequences leaves out the archive while nothing is saved. Archiving needs Redis too, so its error would
// point to the wrong place.
func withoutConsequences(found []driver.Finding) []driver.Finding {
	if !slices.ContainsFunc(found, func(f driver.Finding) bool { return f.Effect == driver.NotSaved }) {
		return found
	}
	return slices.DeleteFunc(found, func(f driver.Finding) bool { return f.Effect == driver.ArchiveBehind })
}

// gatherFindings asks all nodes. While Redis is away, that is the cluster's only finding, since the others
// would be its consequences or out of date.
func (n *Node) gatherFindings(ctx context.Context) (list []driver.Finding) {
	i := n.current.Load()
	isFull := len(i.Headroom.Full()) > 0
	owners, err := n.Owners(ctx)
	if !i.Lease.Valid() && n.ctx.Err() == nil {
		last := n.RedisTrouble()
		if explained := isFull && err == nil && (last == nil || redisx.IsFull(last)); !explained {
			return append([]driver.Finding{redisFinding(driver.NotSaved, last)}, n.announcedFindings()...)
		}
	}
	nodes, _ := n.Nodes(ctx) // it reads only the gossip
	ofNodes, unread := n.findingsOf(ctx, nodes)
	if err = cmp.Or(err, unread); err != nil {
		list = append(list, redisFinding(driver.RoomsPaused, err))
	}
	list = append(list, ofNodes...)
	if isFull {
		return list
	}
	return append(list, unowned(owners, nodes)...)
}

// redisFinding describes an error of Redis. A nil error means that Redis is silent.
func redisFinding(effect driver.Effect, err error) driver.Finding {
	if err == nil {
		return driver.FindingOf(effect, "Redis does not answer in time: check that it is running, its load and the network")
	}
	text := shorttext.OneLine(redishealth.Explain(err, "its address", ""))
	text = strings.Replace(text, "redis at its address", "Redis", 1)
	if strings.HasPrefix(text, "Redis refuses: ") { // Redis's own reply follows, and no advice
		return driver.Finding{Effect: effect, Cause: text, Advice: []string{"check Redis's log, its disk and its replicas"}}
	}
	return driver.FindingOf(effect, text)
}

// unowned reports the partitions whose owner is none of the living nodes.
func unowned(owners []string, nodes []driver.NodeInfo) []driver.Finding {
	for _, node := range nodes {
		owners = slices.DeleteFunc(owners, func(id string) bool { return id == node.ID })
	}
	if len(owners) == 0 {
		return nil
	}
	return []driver.Finding{{
		Effect: driver.RoomsPaused, Cause: fmt.Sprintf("partitions without an owner: %d", len(owners)),
		Advice: []string{"other nodes take them over within seconds; if they do not, check the nodes' logs"},
	}}
}
