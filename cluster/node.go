package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/weftsync/weft/cluster/internal/edge"
	"github.com/weftsync/weft/cluster/internal/gossip"
	"github.com/weftsync/weft/cluster/internal/redishealth"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/observe/journal"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
	"github.com/weftsync/weft/room/protocol"
)

// Node is one process of a cluster. It replaces a [room.Manager]: a socket handler connects
// sessions to it no matter which node owns their rooms. Create one with [Join]. It has all methods of
// [room.Host], and is safe for concurrent use.
type Node struct {
	plain
	history *history.History // nil without an archive
	config  Config
	clients redisx.Clients
	stats   stats

	current atomic.Pointer[incarnation]
	ctx     context.Context // ends when the node leaves
	cancel  context.CancelFunc
	tasks   sync.WaitGroup
	leaving sync.Mutex
	keys    sync.Mutex // one SetGossipKeys at a time
	// see nodestate.go
	requestedState atomic.Pointer[driver.NodeState]
	stateRequests  chan struct{}
	left           bool

	outlines   *lru.Cache[string, outline]
	nextTraced map[string]int // the next frame to publish, by room; owned by traceLoop
}

// Errors returned by a Node.
var (
	// ErrLeft means that the node has left its cluster.
	ErrLeft = edge.ErrLeft
	// ErrOverloaded means that the node's buffers are full because Redis is slow or unavailable, or that a
	// room's master in a Redis Cluster is too far behind for a new session.
	ErrOverloaded = edge.ErrOverloaded
	// ErrNoAnswer means that another node's answer was lost. The request may have been applied, and
	// may be retried.
	ErrNoAnswer = edge.ErrNoAnswer
)

// incarnationLoop starts a new incarnation whenever the current one has to end.
func (n *Node) incarnationLoop() {
	for {
		i := n.current.Load()
		select {
		case <-n.ctx.Done():
			return
		case why := <-i.Ended:
			n.config.Logger.Error("the node is rejoining the cluster; its sockets close, and their clients reconnect", "node", i.ID, "error", why)
			if errors.Is(why, edge.ErrLost) || errors.Is(why, ErrUnfit) {
				i.handOver(n.ctx)
			}
		}
		n.stats.rejoins.Add(1)
		n.config.env.Journal.Note(journal.Entry{Kind: journal.Node, Cause: "rejoined", Subject: i.ID})
		i.abandon()
		var said time.Time
		wait := flow.Backoff{First: 50 * time.Millisecond, Max: 2 * time.Second}
		for {
			again, err := startIncarnation(n.ctx, &n.config, n.clients, &n.stats, n.requested(), nil)
			if err == nil {
				n.current.Store(again)
				break
			}
			if time.Since(said) > time.Minute {
				said = time.Now()
				n.config.Logger.Error("the node cannot rejoin the cluster; retrying", "error", err)
			}
			if !wait.Wait(n.ctx) {
				return
			}
		}
	}
}

// Connect adds a session to a room owned by any node, and returns once the session has joined. The
// socket may receive messages before Connect returns. Connect blocks while Redis is unavailable. If
// ctx ends first, the session leaves. A hidden session waits for space in Redis, as a write does.
//
// It returns a context error, [room.ErrFull], [ErrOverloaded], [ErrLeft], or another error if the
// room cannot be loaded. If the session had to end before it joined, the error has a method
// CloseSocket() protocol.Close and the client may reconnect at once; if the node itself had to end,
// that error is a [room.ErrClosed]. After an error the socket has received nothing and has not been
// closed.
func (n *Node) Connect(ctx context.Context, roomID string, o room.ConnectOptions) (room.Session, error) {
	if o.OnTokenRefresh == nil {
		o.OnTokenRefresh = n.config.OnTokenRefresh
	}
	if err := n.current.Load().archiver.CheckSafe(ctx); err != nil {
		return nil, err
	}
	release, err := n.claimSpaceToJoin(ctx, roomID, o.ID)
	if err != nil {
		return nil, err
	}
	defer release()
	return n.current.Load().edge.Connect(ctx, roomID, o)
}

// Sessions lists a room's sessions on all nodes, sorted by id. The error is a context error,
// [ErrLeft], [ErrOverloaded] or [ErrNoAnswer].
func (n *Node) Sessions(ctx context.Context, roomID string) ([]room.SessionInfo, error) {
	r, err := n.querySessions(ctx, replog.Item{Kind: replog.ItemSessions, Room: roomID})
	if err != nil {
		return nil, err
	}
	var edges []string
	known := json.Unmarshal(r.Answer, &edges) == nil && len(edges) == len(r.Sessions)
	for i := range r.Sessions {
		if r.Sessions[i].Room = roomID; known {
			r.Sessions[i].Node = gossip.NameOf(edges[i])
		}
	}
	return r.Sessions, nil
}

// SetPermission changes the permission of a session on any node, and returns once the change is in
// effect. The error is [room.ErrNoSession], a context error, [ErrLeft], [ErrOverloaded] or
// [ErrNoAnswer].
func (n *Node) SetPermission(ctx context.Context, roomID, session string, p room.Permission) error {
	return n.change(ctx, replog.Item{Kind: replog.ItemRegrant, Room: roomID, Session: session, Grant: driver.PermissionChange(p)})
}

// SetRole changes a session's role under the rules until its next token. An empty role means their
// default role. It behaves like [Node.SetPermission].
func (n *Node) SetRole(ctx context.Context, roomID, session, role string) error {
	return n.change(ctx, replog.Item{Kind: replog.ItemRegrant, Room: roomID, Session: session, Grant: driver.RoleChange(role)})
}

// SetMetadata replaces a session's metadata; nil clears it. Otherwise it behaves like
// [Node.SetPermission].
func (n *Node) SetMetadata(ctx context.Context, roomID, session string, metadata json.RawMessage) error {
	return n.change(ctx, replog.Item{Kind: replog.ItemRegrant, Room: roomID, Session: session, Grant: driver.MetadataChange(metadata)})
}

// Disconnect removes a session on any node and closes its socket. Otherwise it behaves like
// [Node.SetPermission].
// The client reconnects at once; to keep it out, use [room.Host]'s Ban.
func (n *Node) Disconnect(ctx context.Context, roomID, session string, c protocol.Close) error {
	return n.change(ctx, replog.Item{Kind: replog.ItemDisconnect, Room: roomID, Session: session, Close: driver.Kick(c)})
}

func (n *Node) change(ctx context.Context, it replog.Item) error {
	r, err := n.querySessions(ctx, it)
	if err == nil && !r.Found {
		err = driver.NoSession(it.Session)
	}
	return err
}

// Ready reports whether the node should receive new clients: it has a valid lease, is not leaving,
// and is neither cordoned nor drained; see [Node.SetNodeState].
func (n *Node) Ready() bool {
	return n.ctx.Err() == nil && n.requested() == driver.NodeActive && n.current.Load().Lease.Valid()
}

// RedisTrouble returns the last error from Redis or the connection to it, with an explanation. It
// returns nil if the lease has been renewed since.
func (n *Node) RedisTrouble() error {
	return n.current.Load().Outages.Last()
}

// Stalled explains why the node should get no new clients even though it is [Node.Ready]: no client
// message, not even a join, has reached Redis for half a minute. It returns nil if only some
// masters of a Redis Cluster are stalled, since the other rooms still work; [Node.Troubles] reports
// that case.
func (n *Node) Stalled() []string {
	if list, all := n.current.Load().stalled(); all {
		return list
	}
	return nil
}

// stalled returns a sentence for each Redis server where appends have long been stalled, and
// whether all servers are affected.
func (i *incarnation) stalled() (list []string, all bool) {
	stalls, all := i.Headroom.Stalled(time.Now())
	for _, s := range stalls {
		where := ""
		if s.Address != "" {
			where = " at " + s.Address
		}
		list = append(list, "nothing has been appended to Redis"+where+" for "+s.For.Round(time.Second).String()+": "+redishealth.Explain(s.Err, "its address", "").Error())
	}
	return list, all
}
