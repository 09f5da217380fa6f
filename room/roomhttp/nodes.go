package roomhttp

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/wire/apiv1"
)

func (a *api) nodeOperations() []operation {
	return []operation{
		{
			method: "GET", path: "/v1/nodes", id: "listNodes", scope: Nodes,
			summary: "Lists the nodes that serve rooms.",
			params:  []*huma.Param{query("after", "string", "Only nodes after this one: `next` from the previous page."), limitParam},
			status:  http.StatusOK, responseBody: asJSON(apiv1.List[apiv1.Node]{}),
			do: a.listNodes,
		},
		{
			method: "GET", path: "/v1/config", id: "getConfig", scope: Admin,
			summary: "Returns the settings of the node that answers, by name.",
			status:  http.StatusOK, responseBody: asJSON(map[string]Setting{}),
			do: a.getConfig,
		},
		a.setNodeState("cordon", driver.NodeCordoned, "Cordons a node: it takes no new partitions, and /readyz returns 503 so that load balancers send no new clients. Its partitions and sockets stay."),
		a.setNodeState("drain", driver.NodeDrained, "Drains a node: it hands its partitions over, closes its sockets gradually, and accepts no new ones. The process keeps running."),
		a.setNodeState("uncordon", driver.NodeActive, "Returns a cordoned or drained node to service."),
	}
}

// setNodeState returns the operation that sets a node's state. The response describes the node once it
// has started the transition.
func (a *api) setNodeState(verb string, state driver.NodeState, does string) operation {
	return operation{
		method: "POST", path: "/v1/nodes/{node}/" + verb, id: verb + "Node", scope: Nodes,
		summary: does + " Identify the node by id or name. The state lasts until the process exits.",
		status:  http.StatusOK, responseBody: asJSON(apiv1.Node{}), errors: []int{http.StatusNotFound},
		do: func(x *exchange) error {
			node := x.r.PathValue("node")
			if c := a.driven.Cluster; c != nil {
				info, err := c.SetNodeState(x.r.Context(), node, state)
				if err != nil {
					return err
				}
				return x.send(http.StatusOK, apiv1.Node(info))
			}
			if node != a.config.Node {
				return driver.ErrNoNode
			}
			if err := a.driven.Single.SetState(state); err != nil {
				return err
			}
			return x.send(http.StatusOK, apiv1.Node(a.standaloneInfo()))
		},
	}
}

// Setting is the value of a setting.
type Setting struct {
	Value  string `json:"value" doc:"*** if it is secret."`
	Source string `json:"source" doc:"Where it was set: a flag, a variable, a line of a file, or default."`
}

func (a *api) listNodes(x *exchange) error {
	infos, err := a.nodes(x.r.Context())
	if err != nil {
		return err
	}
	nodes := make([]apiv1.Node, len(infos))
	for i, info := range infos {
		nodes[i] = apiv1.Node(info)
	}
	slices.SortFunc(nodes, func(a, b apiv1.Node) int { return strings.Compare(a.ID, b.ID) })
	return sendListing(x, nodes, func(n apiv1.Node) string { return n.ID })
}

func (a *api) nodes(ctx context.Context) ([]driver.NodeInfo, error) {
	if a.driven.Cluster != nil {
		return a.driven.Cluster.Nodes(ctx)
	}
	return []driver.NodeInfo{a.standaloneInfo()}, nil
}

// standaloneInfo describes this node when it runs standalone.
func (a *api) standaloneInfo() driver.NodeInfo {
	n := driver.NodeInfo{ID: a.config.Node, Name: a.config.Node, State: a.driven.Single.State(), Version: a.config.Version, StartedAt: a.began}
	n.Sockets, n.Rooms = a.driven.Single.Counts()
	return n
}

func (a *api) getConfig(x *exchange) error {
	settings := a.config.Settings
	if settings == nil {
		settings = map[string]Setting{}
	}
	return x.send(http.StatusOK, settings)
}
