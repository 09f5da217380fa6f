package roomhttp

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/weftsync/weft/room"
)

func (a *api) nodeOperations() []operation {
	return []operation{
		{
			method: "GET", path: "/v1/nodes", id: "listNodes", scope: Nodes,
			does:   "Lists the nodes that serve rooms.",
			params: []*huma.Param{query("after", "string", "Only nodes after this one: `next` of the page before."), pageLimit},
			status: http.StatusOK, gives: asJSON(List[Node]{}),
			do: a.listNodes,
		},
		{
			method: "GET", path: "/v1/config", id: "getConfig", scope: Admin,
			does:   "Says what is set at the node that answers, by the names of the settings.",
			status: http.StatusOK, gives: asJSON(map[string]Setting{}),
			do: a.getConfig,
		},
		a.setNodeState("cordon", room.NodeCordoned, "Lets a node take nothing new: it has no new partitions, and /readyz is 503, so that a load balancer sends nobody. What is there stays."),
		a.setNodeState("drain", room.NodeDrained, "Lets a node hand its partitions over to others, close its sockets bit by bit, and take no new ones. The process stays."),
		a.setNodeState("uncordon", room.NodeActive, "Lets a node take part again that was cordoned or drained."),
	}
}

// setNodeState returns the operation that sets a node's state. The response describes the node once it
// has started the transition.
func (a *api) setNodeState(verb string, state room.NodeState, does string) operation {
	return operation{
		method: "POST", path: "/v1/nodes/{node}/" + verb, id: verb + "Node", scope: Nodes,
		does:   does + " The node is named by its id or its name. This holds until the process ends.",
		status: http.StatusOK, gives: asJSON(Node{}), errors: []int{http.StatusNotFound},
		do: func(x *exchange) error {
			node := x.r.PathValue("node")
			if c, ok := a.config.Host.(cluster); ok {
				info, err := c.SetNodeState(x.r.Context(), node, state)
				if err != nil {
					return err
				}
				return x.send(http.StatusOK, Node(info))
			}
			if node != a.config.Node {
				return room.ErrNoNode
			}
			one, ok := a.config.Host.(single)
			if !ok {
				return problem(http.StatusNotImplemented, "the rooms of this server have no node that could be told anything")
			}
			if err := one.SetState(state); err != nil {
				return err
			}
			return x.send(http.StatusOK, Node(a.alone()))
		},
	}
}

// Node describes a node.
type Node struct {
	ID         string         `json:"id" doc:"Another one each time that it starts."`
	Name       string         `json:"name"`
	State      room.NodeState `json:"state" enum:"active,cordoned,draining,drained"`
	Sockets    int64          `json:"sockets"`
	Rooms      int64          `json:"rooms" doc:"In its memory."`
	Partitions int            `json:"partitions" doc:"The parts of all rooms that it owns, of 271; 0 if it is alone."`
	Version    string         `json:"version"`
	StartedAt  time.Time      `json:"startedAt"`
}

// Setting is the value of a setting.
type Setting struct {
	Value  string `json:"value" doc:"*** if it is secret."`
	Source string `json:"source" doc:"Where it was set: a flag, a variable, a line of a file, or default."`
}

// cluster is a host with several nodes.
type cluster interface {
	Nodes(ctx context.Context) ([]room.NodeInfo, error)
	SetNodeState(ctx context.Context, node string, s room.NodeState) (room.NodeInfo, error)
}

// single is a standalone host.
type single interface {
	State() room.NodeState
	SetState(s room.NodeState) error
}

func (a *api) listNodes(x *exchange) error {
	infos := []room.NodeInfo{a.alone()}
	if c, ok := a.config.Host.(cluster); ok {
		var err error
		if infos, err = c.Nodes(x.r.Context()); err != nil {
			return err
		}
	}
	nodes := make([]Node, len(infos))
	for i, info := range infos {
		nodes[i] = Node(info)
	}
	slices.SortFunc(nodes, func(a, b Node) int { return strings.Compare(a.ID, b.ID) })
	return sendPage(x, nodes, func(n Node) string { return n.ID })
}

// alone describes this node when it runs standalone.
func (a *api) alone() room.NodeInfo {
	n := room.NodeInfo{ID: a.config.Node, Name: a.config.Node, State: room.NodeActive, Version: a.config.Version, StartedAt: a.began}
	if m, ok := a.config.Host.(interface{ Stats() room.Stats }); ok {
		stats := m.Stats()
		n.Sockets, n.Rooms = stats.Sessions, stats.Rooms
	}
	if one, ok := a.config.Host.(single); ok {
		n.State = one.State()
	}
	return n
}

func (a *api) getConfig(x *exchange) error {
	settings := a.config.Settings
	if settings == nil {
		settings = map[string]Setting{}
	}
	return x.send(http.StatusOK, settings)
}
