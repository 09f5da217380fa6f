package cluster

import (
	"cmp"
	"context"
	"fmt"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/gossip"
	"github.com/weftsync/weft/cluster/internal/migrate"
	"github.com/weftsync/weft/cluster/internal/redishealth"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/schema"
)

// ErrMigrating is wrapped by what [Join] reports to [Config.OnWait], every few seconds at least,
// while this node or another converts the rooms of release 0.1. The text gives the progress. If
// Join's context ends first, the next Join continues the work.
var ErrMigrating = migrate.ErrInProgress

// ExamineLayout reports what release 0.1 has left under a prefix ([Config.Prefix]): running
// nodes, rooms that [Join] would migrate, or rooms that it could not read. It writes nothing, and
// returns readable errors, as Join does.
func ExamineLayout(ctx context.Context, o *redis.UniversalOptions, prefix string) ([]Remark, error) {
	client := redisx.NewClient(o, redisx.ClientWrite, &redisx.OpenConns{})
	defer client.Close() //nolint:errcheck // it was only read
	r, err := examineLayout(ctx, client, cmp.Or(prefix, schema.DefaultPrefix))
	if err != nil || r.Text == "" {
		return nil, redishealth.ExplainAt(ctx, o, err)
	}
	r.About, r.Text = "layout", r.Text+"; see docs/upgrading.md#a-cluster-of-01"
	return []Remark{r}, nil
}

func examineLayout(ctx context.Context, client redis.UniversalClient, prefix string) (Remark, error) {
	state, err := migrate.Inspect(ctx, client, prefix)
	if err != nil {
		return Remark{}, err
	}
	if state == migrate.Current {
		left, err := migrate.Unreadable(ctx, client, prefix)
		if left.Rooms == 0 {
			return Remark{}, err
		}
		return Remark{Text: fmt.Sprintf("has rooms of release 0.1 that could not be read and stay closed (%d, such as %q): repair or remove them", left.Rooms, left.Example)}, err
	}
	nodes, err := migrate.OldNodes(ctx, client, prefix)
	switch {
	case len(nodes) > 0:
		return Remark{Unfit: true, Text: fmt.Sprintf("is used by nodes of release 0.1 (%d, such as %q): stop all of them before a node of this release starts", len(nodes), gossip.NameOf(nodes[0]))}, nil
	case state == migrate.Begun:
		return Remark{Text: "is partly migrated from release 0.1: any node or command of this release that opens its rooms completes that"}, err
	}
	return Remark{Text: "has the layout of release 0.1: the first node or command of this release that opens its rooms migrates it, and that release cannot use it afterwards"}, err
}
