package roomhttp

import (
	"net/http"

	"github.com/weftsync/weft/internal/wire/apiv1"
)

func (a *api) partitionOperations() []operation {
	return []operation{{
		method: "GET", path: "/v1/partitions", id: "listPartitions", scope: Nodes,
		summary: "Returns the node that owns each partition.",
		status:  http.StatusOK, responseBody: asJSON(apiv1.Partitions{}),
		do: a.listPartitions,
	}}
}

func (a *api) listPartitions(x *exchange) error {
	p := apiv1.Partitions{Owners: []*string{}}
	if a.driven.Cluster != nil {
		owners, err := a.driven.Cluster.Owners(x.r.Context())
		if err != nil {
			return err
		}
		for _, id := range owners {
			p.Owners = append(p.Owners, unlessEmpty(id))
		}
	}
	return x.send(http.StatusOK, p)
}
