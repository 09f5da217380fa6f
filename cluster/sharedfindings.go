package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/flow"
)

// Only a node itself can see that its authorizer fails, or that it refuses pages. While it has such findings, it keeps them
// in Redis, so that every node gives the same answer about the cluster's health.

const (
	// shareInterval is how often a node shares its findings, and sharedTTL how long they outlast a node that has stopped.
	shareInterval = 2 * time.Second
	sharedTTL     = 5 * shareInterval
)

// AnnounceFindings adds the findings of the parts around the node to its own. They are asked for every few seconds.
func (p peers) AnnounceFindings(findings func() []driver.Finding) {
	p.node.stats.findings.Store(&findings)
}

// findingsLoop shares the node's findings until ctx ends. A healthy node writes nothing.
func (n *Node) findingsLoop(ctx context.Context) {
	isShared := false
	for flow.Every(ctx, shareInterval, nil) {
		list := n.ownFindings()
		if len(list) > 0 || isShared {
			n.shareFindings(ctx, list)
		}
		isShared = len(list) > 0
	}
}

func (n *Node) shareFindings(ctx context.Context, list []driver.Finding) {
	ctx, cancel := context.WithTimeout(ctx, shareInterval)
	defer cancel()
	text, err := json.Marshal(list)
	if err != nil {
		panic(err) // only strings and booleans
	}
	i := n.current.Load()
	// After a failure, the findings are written again, or they expire.
	redisx.ForceWrite(ctx, n.clients.Control, redisx.Write{"SET", i.Keys.Findings(i.ID), string(text), "PX", sharedTTL.Milliseconds()})
}

// findingsOf returns the findings of some nodes. If Redis fails, it still returns this node's.
func (n *Node) findingsOf(ctx context.Context, nodes []driver.NodeInfo) (list []driver.Finding, err error) {
	i := n.current.Load()
	pipe := n.clients.Control.Pipeline()
	shared := map[string]*redis.StringCmd{}
	for _, node := range nodes {
		if node.ID != i.ID {
			shared[node.ID] = pipe.Get(ctx, i.Keys.Findings(node.ID))
		}
	}
	_, _ = pipe.Exec(ctx) // each command has its own error
	byName := map[string][]driver.Finding{}
	for _, node := range nodes {
		if node.ID == i.ID {
			continue
		}
		text, failure := shared[node.ID].Bytes()
		var findings []driver.Finding
		switch {
		case failure == nil && json.Unmarshal(text, &findings) == nil:
			byName[node.Name] = findings
		case failure != nil && !errors.Is(failure, redis.Nil):
			err = failure
		}
	}
	byName[n.config.NodeName] = n.ownFindings()
	return mergeFindings(byName), err
}

// mergeFindings lists once what several nodes report. A cause may contain a node's own times and counts, so findings of
// different nodes also count as the same if their advice is.
func mergeFindings(byName map[string][]driver.Finding) (list []driver.Finding) {
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		for _, f := range byName[name] {
			at := slices.IndexFunc(list, func(g driver.Finding) bool { return g.Effect == f.Effect && g.Cause == f.Cause })
			if at < 0 && len(f.Advice) > 0 {
				at = slices.IndexFunc(list, func(g driver.Finding) bool {
					return g.Effect == f.Effect && slices.Equal(g.Advice, f.Advice) && !slices.Contains(g.Nodes, name)
				})
			}
			if at < 0 {
				at, list = len(list), append(list, f)
			}
			if !slices.Contains(list[at].Nodes, name) {
				list[at].Nodes = append(list[at].Nodes, name)
			}
		}
	}
	return list
}
