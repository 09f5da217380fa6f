package roomhttp

import (
	"net/http"
)

func (a *api) partitionOperations() []operation {
	return []operation{{
		method: "GET", path: "/v1/partitions", id: "listPartitions", scope: Nodes,
		summary: "Returns the node that owns each partition.",
		status:  http.StatusOK, responseBody: asJSON(Partitions{}),
		do: a.listPartitions,
	}}
}

// Partitions lists the owner of each partition.
type Partitions struct {
	Owners []*string `json:"owners" nullable:"false" doc:"The id of each partition's node, by the partition's number; null if nobody owns it now. Empty if one node has all rooms."`
}

func (a *api) listPartitions(x *exchange) error {
	p := Partitions{Owners: []*string{}}
	if a.driven.Cluster != nil {
		owners, err := a.driven.Cluster.Owners(x.r.Context())
		if err != nil {
			return err
		}
		for _, id := range owners {
			if id == "" {
				p.Owners = append(p.Owners, nil)
				continue
			}
			p.Owners = append(p.Owners, &id)
		}
	}
	return x.send(http.StatusOK, p)
}
