package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/time/rate"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/gossip"
	"github.com/weftsync/weft/cluster/internal/lease"
	"github.com/weftsync/weft/cluster/internal/redishealth"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/ring"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/flow"
)

// versions negotiates the format version in which all nodes write shared data. The version is
// stored in Redis, and every member supports it.
//
// It is raised once all members have supported a newer version for a while. It is lowered when a
// joining node does not support it: that node requests a downgrade and waits until the others have
// rewritten everything; see internal/owner/saver.go. A cluster can thus be upgraded and rolled
// back one node at a time, between this release and the previous one.
type versions struct {
	inc     *incarnation
	current atomic.Int64

	upgradableSince time.Time      // when all members began to support a newer version; zero if they do not
	behind          bool           // already logged that this build cannot read the cluster's version
	tooOldWarning   rate.Sometimes // limits the warning about a node that can never join
}

const (
	// upgradeDelay exceeds the time a new node takes to appear in the leases and the gossip.
	upgradeDelay = 5 * time.Second
	// downgradeRequestTTL is how long nodes keep writing an older version after the last downgrade request. By
	// then the requester is a member.
	downgradeRequestTTL = 10 * time.Second
	// propagationDelay is how long it takes for all nodes to see a downgrade request.
	propagationDelay = 3 * format.CheckInterval
)

func newVersions(i *incarnation) *versions {
	v := &versions{inc: i, tooOldWarning: rate.Sometimes{Interval: time.Minute}}
	v.current.Store(format.Newest)
	return v
}

// written is the version that this node writes.
func (v *versions) written() int { return int(v.current.Load()) }

// prepare picks the version to write before the node joins. Any error not from Redis says what the
// node is waiting for.
func (v *versions) prepare(ctx context.Context) error {
	cluster, requested, err := v.fetch(ctx)
	switch {
	case err != nil:
		return err
	case cluster == 0:
		cluster = format.Newest
	case cluster < format.OldestWritten:
		if err := v.leaveOldFormat(ctx, cluster); err != nil {
			return err
		}
		cluster = format.OldestWritten
	case cluster > format.Newest:
		if err := v.downgrade(ctx, cluster); err != nil {
			return err
		}
		cluster = format.Newest
	}
	v.current.Store(int64(min(cluster, requested)))
	return nil
}

// leaveOldFormat raises the version of a cluster that writes one which this build only reads. While nodes are running, it
// returns an error that says so. Those that were killed stop counting when their leases expire.
func (v *versions) leaveOldFormat(ctx context.Context, cluster int) error {
	running, err := lease.List(ctx, v.inc.Control, v.inc.Keys.Leases())
	if err != nil {
		return err
	}
	if len(running) > 0 {
		example := gossip.NameOf(slices.Min(slices.Collect(maps.Keys(running))))
		return redishealth.Errorf("nodes of an old release are running (%d, such as %q): they write format version %d, and this release cannot share a cluster with them; "+
			"stop all of them, and this node then takes over their rooms", len(running), example, cluster)
	}
	if err := v.move(ctx, cluster, format.OldestWritten); err != nil {
		return err
	}
	v.inc.Log.Info("no node of an old release is running, so the cluster's format version is raised", "version", format.OldestWritten, "before", cluster)
	return nil
}

// fetch returns the cluster's version (0 if unset) and the requested downgrade version (the newest
// version if there is no request that this build can grant).
func (v *versions) fetch(ctx context.Context) (cluster, requested int, err error) {
	k := v.inc.Keys
	pipe := v.inc.Control.Pipeline()
	cmds := []*redis.StringCmd{pipe.HGet(ctx, k.Cfg(), ring.VersionParameter), pipe.HGet(ctx, k.Downgrade(), "version")}
	_, _ = pipe.Exec(ctx) // each has its own error
	numbers := []int{0, format.Newest}
	for n, cmd := range cmds {
		if errors.Is(cmd.Err(), redis.Nil) {
			continue
		}
		if numbers[n], err = cmd.Int(); err != nil {
			return 0, 0, err
		}
	}
	cluster, requested = numbers[0], numbers[1]
	if requested < format.OldestWritten {
		return cluster, format.Newest, v.refuseDowngrade(ctx, requested)
	}
	return cluster, requested, nil
}

// refuseDowngrade deletes a request for a version that this build does not write. Its sender would otherwise lower the
// version itself after propagationDelay, if Redis had no later data yet.
func (v *versions) refuseDowngrade(ctx context.Context, requested int) error {
	v.tooOldWarning.Do(func() {
		v.inc.Log.Warn("a node of an old release is waiting to join, and never will: stop it or upgrade it", "version", requested)
	})
	return v.inc.Control.Del(ctx, v.inc.Keys.Downgrade()).Err()
}

// run follows the cluster's version until ctx ends.
func (v *versions) run(ctx context.Context) {
	for flow.Every(ctx, format.CheckInterval, nil) {
		if err := v.update(ctx); err != nil && ctx.Err() == nil {
			v.inc.Outages.Failed("cannot determine which format version the cluster writes", err)
		}
	}
}

func (v *versions) update(ctx context.Context) error {
	cluster, requested, err := v.fetch(ctx)
	if err != nil {
		return err
	}
	if cluster == 0 { // Redis lost it
		return redishealth.Agree(ctx, v.inc.Control, v.inc.Keys.Prefix, ring.Parameters(v.written()))
	}
	if cluster < format.OldestWritten { // Redis has lost the later version; the next incarnation waits for any old nodes
		v.inc.End(fmt.Errorf("the cluster has gone back to format version %d, which this release does not write", cluster))
		return nil
	}
	if cluster > format.Newest { // the cluster upgraded while this node was joining
		err := v.downgrade(ctx, cluster)
		if waits := (*redishealth.Error)(nil); errors.As(err, &waits) {
			if !v.behind {
				v.inc.Log.Warn("this node joined while the others were raising the format version: " + err.Error())
			}
			v.behind, err = true, nil
		}
		return err
	}
	v.behind = false
	common, all := v.commonVersion()
	v.switchTo(max(format.OldestWritten, min(cluster, requested, common))) // without a gossip key, anyone can understate a member's version
	switch {
	case common <= cluster || !all || requested < format.Newest:
		v.upgradableSince = time.Time{}
	case v.upgradableSince.IsZero():
		v.upgradableSince = time.Now()
	case time.Since(v.upgradableSince) >= upgradeDelay:
		return v.move(ctx, cluster, cluster+1)
	}
	return nil
}

// commonVersion returns the newest version that all members support, and whether all live nodes are members.
func (v *versions) commonVersion() (common int, all bool) {
	common = format.Newest
	members := map[string]bool{v.inc.ID: true}
	for _, m := range v.inc.members() {
		members[m.Incarnation] = true
		common = min(common, m.Newest)
	}
	for _, id := range v.inc.Lease.Others.Living() {
		if !members[id] {
			return common, false
		}
	}
	return common, true
}

// switchTo switches this node to writing the given version.
func (v *versions) switchTo(version int) {
	before := int(v.current.Swap(int64(version)))
	if before == version {
		return
	}
	v.inc.Log.Info("shared data is now written in another format version", "version", version, "before", before)
	v.inc.ownership.WakeUp() // the ring may have changed
	if err := v.inc.gossip.Rebroadcast(); err != nil {
		v.inc.Log.Warn("other nodes will learn this node's format version later", "error", err)
	}
}

// move changes the cluster's version, unless another node changed it first.
func (v *versions) move(ctx context.Context, from, to int) error {
	args := []any{from}
	ring := ring.Parameters(to)
	for _, name := range slices.Sorted(maps.Keys(ring)) {
		args = append(args, name, ring[name])
	}
	return schema.MoveScript.Run(ctx, v.inc.Control, []string{v.inc.Keys.Cfg()}, args...).Err()
}

// downgrade downgrades the cluster to a version this build supports. Until the other nodes have
// rewritten all newer data, it returns an error that says what it is waiting for.
func (v *versions) downgrade(ctx context.Context, cluster int) error {
	requested, err := schema.LowerScript.Run(ctx, v.inc.Control, []string{v.inc.Keys.Downgrade()}, format.Newest, downgradeRequestTTL.Milliseconds()).Int64()
	if err != nil {
		return err
	}
	left, err := v.countNewerPartitions(ctx, cluster)
	if err != nil {
		return err
	}
	if left > 0 || time.Duration(requested)*time.Millisecond < propagationDelay {
		return redishealth.Errorf("the cluster writes format version %d, and this build of Weft reads %s: the newer nodes are rewriting all data for this build, "+
			"so keep at least one of them running until this one is ready (partitions left: %d of %d)", cluster, format.Known(), left, replog.Partitions)
	}
	return v.move(ctx, cluster, format.Newest)
}

// countNewerPartitions counts the partitions with data in Redis that this build cannot read.
func (v *versions) countNewerPartitions(ctx context.Context, cluster int) (left int, err error) {
	k := v.inc.Keys
	pipe := v.inc.Control.Pipeline()
	cmds := make([]*redis.Cmd, replog.Partitions)
	for n := range cmds {
		keys := []string{k.Base(n), k.Log(n)}
		for version := format.Newest + 1; version <= cluster; version++ {
			keys = append(keys, k.Version(n, version))
		}
		cmds[n] = schema.LaterScript.Eval(ctx, pipe, keys, strconv.Itoa(format.Newest))
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return 0, err
	}
	for _, cmd := range cmds {
		if n, _ := cmd.Int(); n != 0 {
			left++
		}
	}
	return left, nil
}
