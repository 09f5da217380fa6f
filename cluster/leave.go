package cluster

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/weftsync/weft/cluster/internal/gossip"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/observe/journal"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/room/protocol"
)

// Leave hands the node's partitions over to other nodes, closes its sockets with c, and removes the node from the
// cluster. Partitions and sockets move gradually, within half of ctx's time, unless Config.DrainRate sets the pace of the
// sockets. The node takes no new clients meanwhile, but serves a backend's requests and event streams until the sockets
// are closed, and then lets the HTTP requests in progress finish. Once no other node can serve the rooms, requests that
// wait for their client get three more seconds.
//
// An error says what was unfinished when ctx ended. Everything acknowledged is always in Redis, so an error only means
// that the other nodes need a few seconds to notice.
func (n *Node) Leave(ctx context.Context, c protocol.Close) error {
	n.leaving.Lock()
	defer n.leaving.Unlock()
	if n.left {
		return nil
	}
	n.left = true
	n.config.env.Requests.Stop()
	n.cancel()
	n.tasks.Wait()
	i := n.current.Load()
	reporting, stopReporting := context.WithCancel(context.Background()) // the event streams go on while the node drains
	var reporters sync.WaitGroup
	n.report(reporting, &reporters)
	last, err := i.leave(ctx, c, &n.config.env.Requests)
	stopReporting()
	reporters.Wait()
	n.config.env.Journal.Note(journal.Entry{Kind: journal.Node, Cause: "left", Subject: i.ID})
	n.writeEvents(ctx, n.config.env.Journal.Take(true))
	return errors.Join(err, n.close(ctx, last && err == nil))
}

// leave shuts the incarnation down gracefully. It gives up the partitions first, because the other
// nodes need them, then the sockets, then the lease. The last node closes its sockets first,
// because no other node can remove their sessions from the rooms. The requests finish once the clients' sockets are
// closed, while the rooms can still be reached: if the other nodes have stopped too, the node takes back the partitions
// that the requests need. last reports that no node remains to write the archive.
func (i *incarnation) leave(ctx context.Context, c protocol.Close, requests *driver.Requests) (last bool, err error) {
	if err := i.gossip.Retire(); err != nil {
		i.Log.Warn("other nodes do not know yet that this node is leaving", "error", err)
	}
	withRedis, done := i.withRedisTimeout(ctx)
	alone := i.ownership.Alone()
	requests.SetAlone(i.nobodyElseTakesClients())
	stopWatchingPeers := i.whileLeaving(func() { requests.SetAlone(i.nobodyElseTakesClients()) })
	if !alone {
		err = i.ownership.Drain(withRedis)
	}
	i.edge.ClosePaced(ctx, c)
	serving, cancel := flow.ThreeQuartersOf(withRedis) // reserves time to leave the cluster afterwards
	stopServing := i.whileLeaving(func() { i.serveWithoutOwners(serving) })
	if unfinished := requests.Finish(serving, i.archiver.ExpediteAll); unfinished > 0 {
		i.Log.Warn("no time left for the HTTP requests in progress; they are cut off", "count", unfinished)
	}
	if alone {
		i.archiver.SaveChangedToAppStorage(serving)
	}
	stopServing()
	cancel()
	i.edge.CloseAll(c)
	if err := i.edge.Depart(withRedis); err != nil { // no data is lost if this fails
		i.Log.Warn("this node's sessions stay in their rooms until another node, or the next to start, removes them", "error", err)
	}
	if err == nil { // it has partitions if it is alone, or has served requests as a last resort
		err = i.ownership.Drain(withRedis)
	}
	if i.archiver != nil && i.config.storage.Kind != storage.Unreadable {
		if last = !i.otherNodeRemains(); last && err == nil {
			err = i.finishArchiving(withRedis)
		}
		if err != nil {
			i.reportUnarchived(withRedis, err)
		}
	}
	done()
	stopWatchingPeers()
	i.removeFromRedis(ctx)
	if err := i.gossip.Leave(ctx); err != nil {
		i.Log.Warn("other nodes were not notified that this node has left", "error", err)
	}
	i.stop()
	return last, err
}

// ownersPollInterval is how often a leaving node checks whether any other node stays.
const ownersPollInterval = 100 * time.Millisecond

// whileLeaving calls check regularly. stop ends that and waits for it.
func (i *incarnation) whileLeaving(check func()) (stop func()) {
	ctx, cancel := context.WithCancel(i.Ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		for flow.Sleep(ctx, ownersPollInterval, nil) {
			check()
		}
	})
	return func() {
		cancel()
		watching.Wait()
	}
}

// serveWithoutOwners keeps the requests of a leaving node going if no other node is left to answer them, as when all nodes
// stop together. Without Redis it fails them, since they would delay the stop until they time out.
func (i *incarnation) serveWithoutOwners(ctx context.Context) {
	if i.ownership.Partitions() == replog.Partitions || !i.nobodyElseServes() {
		return
	}
	if !i.Lease.Valid() {
		i.edge.FailRequests()
		return
	}
	if err := i.ownership.ClaimUnfinished(ctx); err != nil && ctx.Err() == nil {
		i.Outages.Failed("partitions cannot be claimed", err)
	}
}

// nobodyElseServes reports whether no other node can serve the rooms, now or after a short stall.
func (i *incarnation) nobodyElseServes() bool { return !i.othersMayAnswer() && i.ownership.Alone() }

// nobodyElseTakesClients reports whether the clients stay offline until a node starts. Unlike nobodyElseServes, it does not count
// drained nodes, which take partitions as a last resort, but no sockets.
func (i *incarnation) nobodyElseTakesClients() bool {
	isCordoned := func(m gossip.Member) bool { return m.Incarnation != i.ID && m.Requested == driver.NodeCordoned }
	return !i.othersMayAnswer() && !i.otherNodeRemains() && !slices.ContainsFunc(i.members(), isCordoned)
}

// othersMayAnswer reports whether another node is neither dead nor draining. A node that stalls for a few seconds loses
// its lease and drops out of the gossip, but then answers again.
func (i *incarnation) othersMayAnswer() bool {
	members := i.members()
	for _, id := range i.Lease.Others.Running() {
		if !slices.ContainsFunc(members, func(m gossip.Member) bool { return m.Incarnation == id && m.State == gossip.Draining }) {
			return true
		}
	}
	return false
}
