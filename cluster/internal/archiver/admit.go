package archiver

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/gossip"
	"github.com/weftsync/weft/cluster/internal/lease"
	"github.com/weftsync/weft/cluster/internal/nodeenv"
	"github.com/weftsync/weft/cluster/internal/redishealth"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/text/setting"
	"github.com/weftsync/weft/room"
)

// Nodes with and without the archive may serve together only while Redis has all of the archive's
// rooms. That is known if the archive was empty when it was registered in this Redis, or was warmed into it. A
// Redis that has been emptied has no registered archive. What happens then depends on which kind of node joins last:
//
//   - A joining node with the archive waits until the others have stopped ([HasForeignRooms]). It may have been
//     given the wrong archive, so it must not put them out of service.
//   - A running node with the archive sets the field cold. Nodes without it see that and leave the cluster
//     ([Watch]). It serves no client until they have ([Archiver.CheckSafe]).

// ID returns the id of the archive that the cluster in a Redis uses. It is empty if there is none, or
// its rooms were warmed since.
func ID(ctx context.Context, client redis.Cmdable, k schema.Keys) (string, error) {
	return orEmpty(client.HGet(ctx, k.Archive(), fieldID))
}

// Admit returns an error that wraps [redishealth.ErrUnfit] if a node with this store, which may be nil,
// does not belong in the cluster. The node must call it after it has taken its lease.
func Admit(ctx context.Context, env *nodeenv.Env, s Store) error {
	fields, err := env.Control.HMGet(ctx, env.Keys.Archive(), fieldID, fieldCold).Result()
	archiveURL := env.Spelling.Of(setting.ArchiveURL)
	switch {
	case err != nil:
		return err
	case s == nil && fields[1] != nil:
		return redishealth.Unfit("some rooms of this cluster are only in its archive, and this node has none: set %s as on the other nodes, "+
			"or first bring all rooms back to Redis with `weft archive warm`; %s", archiveURL, driver.IfArchiveLost)
	case s != nil && fields[0] != nil && fields[0] != s.ID():
		return redishealth.Unfit("this cluster uses the archive with id %s, and this node was given the one with id %s: set %s as on the other nodes; "+
			"to move to another place, use `weft archive copy`; %s", fields[0], s.ID(), archiveURL, driver.IfArchiveLost)
	}
	return nil
}

// Announce is [Admit] for a node that is about to take its lease. Whoever sees that lease then also sees
// whether the node has the archive.
func Announce(ctx context.Context, env *nodeenv.Env, s Store) error {
	if err := Admit(ctx, env, s); err != nil || s == nil {
		return err
	}
	return redisx.ForceWrite(ctx, env.Control, redisx.Write{"HSET", env.Keys.Archive(), fieldNode + env.ID, s.ID()}).Err()
}

// Register records in Redis that the cluster has this archive. The node calls it once, with its lease and
// before [Archiver.Run].
func (a *Archiver) Register(ctx context.Context) error { return a.renew(ctx) }

// Watch ends the incarnation of a node without the archive once it no longer belongs in the cluster.
func Watch(ctx context.Context, env *nodeenv.Env) {
	for flow.Every(ctx, format.CheckInterval, nil) {
		if err := Admit(ctx, env, nil); errors.Is(err, redishealth.ErrUnfit) {
			env.End(err)
			return
		}
	}
}

// isUnregistered reports whether Redis has no record of the archive with the given id.
func isUnregistered(fields map[string]string, id string) bool {
	warm := fields[fieldWarm]
	return fields[fieldID] == "" && warm != id && warm != "1"
}

// hasRooms reports whether a store is known to have rooms.
func hasRooms(ctx context.Context, s Store) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	ids, err := s.IDs(ctx, room.ListOptions{Limit: 1})
	if errors.Is(err, room.ErrNotListed) {
		err = nil
	}
	return len(ids) > 0, err
}

// HasForeignRooms reports whether a store has rooms that did not come from this Redis. If so, and nodes without
// the archive are running, it returns an error instead, and the caller must wait.
func HasForeignRooms(ctx context.Context, client redis.UniversalClient, k schema.Keys, s Store, spelling setting.Spelling) (bool, error) {
	leases, err := lease.List(ctx, client, k.Leases())
	if err != nil {
		return false, err
	}
	fields, err := client.HGetAll(ctx, k.Archive()).Result()
	if err != nil || !isUnregistered(fields, s.ID()) {
		return false, err
	}
	if has, err := hasRooms(ctx, s); err != nil || !has {
		return false, err
	}
	if nodes := new(permit).without(slices.Sorted(maps.Keys(leases)), fields); len(nodes) > 0 {
		return false, mixedError(spelling, nodes, "; to switch an archive on node by node, begin with an empty one")
	}
	return true, nil
}

func mixedError(spelling setting.Spelling, incarnations []string, more string) error {
	var names []string
	for _, id := range incarnations[:min(len(incarnations), 3)] {
		names = append(names, gossip.NameOf(id))
	}
	return redishealth.Errorf("the archive has rooms that this Redis may lack, as after it was emptied, and nodes without the archive (%s) would serve them empty: "+
		"stop all nodes that have no %s, and start them with it%s", strings.Join(names, ", "), spelling.Of(setting.ArchiveURL), more)
}

// recordNodes notes which nodes have the archive, because Redis may lose that.
func (p *permit) recordNodes(fields map[string]string, living []string) {
	missing := p.without(living, fields)
	have := slices.DeleteFunc(slices.Clone(living), func(node string) bool { return slices.Contains(missing, node) })
	for field := range fields {
		if node, ok := strings.CutPrefix(field, fieldNode); ok {
			have = append(have, node)
		}
	}
	slices.Sort(have)
	p.nodesWithArchive.Store(new(slices.Compact(have)))
}

// without returns those of the nodes that are not known to have the archive. fields may be nil.
func (p *permit) without(nodes []string, fields map[string]string) (missing []string) {
	have := p.nodesWithArchive.Load()
	for _, node := range nodes {
		if fields[fieldNode+node] == "" && (have == nil || !slices.Contains(*have, node)) {
			missing = append(missing, node)
		}
	}
	return missing
}

// leaveGracePeriod is how long nodes without the archive may take to leave a cluster that needs it.
const leaveGracePeriod = 5 * format.CheckInterval

// CheckSafe returns nil once no node could answer a client with an empty room in place of an archived one.
// It asks Redis only while the cluster has nodes without the archive.
func (a *Archiver) CheckSafe(ctx context.Context) error {
	if a == nil {
		return nil
	}
	for began := time.Now(); ; {
		err := a.checkSafeNow(ctx)
		if err == nil {
			return nil
		}
		if time.Since(began) > leaveGracePeriod || !flow.Sleep(ctx, flow.Retry, nil) {
			return &room.NotAsked{Why: err}
		}
	}
}

// Troubles explains why [Archiver.CheckSafe] fails, if it does.
func (a *Archiver) Troubles() []string {
	if a != nil {
		if err := a.permit.mixedErr.Load(); err != nil {
			return []string{(*err).Error()}
		}
	}
	return nil
}

func (a *Archiver) checkSafeNow(ctx context.Context) error {
	nodes := a.permit.without(a.env.Lease.Others.Living(), nil)
	if len(nodes) == 0 {
		return nil
	}
	fields, err := a.env.Control.HGetAll(ctx, a.env.Keys.Archive()).Result()
	if err != nil {
		return fmt.Errorf("cannot determine whether Redis has all rooms: %w", err)
	}
	if nodes = a.permit.without(nodes, fields); len(nodes) == 0 || fields[fieldCold] == "" && !isUnregistered(fields, a.config.Store.ID()) {
		return nil
	}
	return mixedError(a.env.Spelling, nodes, "")
}
