package cluster

import (
	"context"

	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/memory/cost"
	"github.com/weftsync/weft/room"
)

// reserve implements [driver.Host.Reserve]. The memory is the owner's, except for a dry run in a cold room, which this node
// carries out itself; see [Node.readCold].
func (n *Node) reserve(ctx context.Context, id string, q *request.Request, work int) (release func(answered bool), err error) {
	if q.DryRun && n.current.Load().archiver != nil {
		if stored, isCold := n.coldSize(ctx, id); isCold {
			return func(bool) {}, cost.Reserve(ctx, cap(q.Text), work+budget.LoadedSize(int(stored), n.config.Limits.MaxDocumentBytes)/2)
		}
	}
	// This counts as if one node had the request, the room and the original of a copy. Otherwise the same request would be
	// too large on some nodes only. The owner adds the room.
	held := cost.Held(ctx) + cap(q.Text) - n.resident(id)
	defer budget.Rest(ctx)()
	end, err := n.current.Load().edge.ClaimWork(ctx, id, held, work+len(q.Text)) // the owner fetches the text
	if err != nil {
		return nil, &room.NotAsked{Why: err}
	}
	return func(answered bool) {
		if answered {
			end()
		}
	}, nil
}

// resident implements [driver.Host.Resident].
func (n *Node) resident(id string) int { return n.current.Load().ownership.Resident(id) }
