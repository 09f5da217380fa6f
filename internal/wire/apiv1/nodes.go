package apiv1

import (
	"time"

	"github.com/weftsync/weft/internal/driver"
)

// Archive says how far a node's rooms are archived.
type Archive struct {
	LagSeconds float64 `json:"lagSeconds" doc:"The age of the oldest change that is not archived."`
	Pending    int     `json:"pending" doc:"Rooms with such changes."`
	Copying    int     `json:"copying" doc:"Rooms that have yet to be compared with the archive, as after switching it on."`
	Error      *string `json:"error" doc:"Why the last attempt failed; null if it did not."`
	Writes     int64   `json:"writes" doc:"Since the node started, like the other counts."`
	Failures   int64   `json:"failures"`
	Cooled     int64   `json:"cooled" doc:"Rooms that left Redis."`
	Fetched    int64   `json:"fetched" doc:"Rooms that came back to Redis."`
	Checks     int64   `json:"checks" doc:"New snapshots that were compared with the one before plus the changes between them."`
	Mismatches int64   `json:"mismatches" doc:"Those that differed."`

	Rollbacks int64      `json:"rollbacks" doc:"How often this node has found that the archive went back in time."`
	WentBack  *time.Time `json:"wentBack" doc:"When any node last found that; null if none ever did. It outlasts a restart."`
	Warning   *string    `json:"warning" doc:"For a day after wentBack, what has happened and what to do; otherwise null."`
}

// Warmed is the result of warming a page of rooms.
type Warmed struct {
	Rooms int     `json:"rooms" doc:"The rooms on this page."`
	Next  *string `json:"next" doc:"Pass this as the after parameter to go on; null if all rooms are in Redis."`
}

// Node describes a node.
type Node struct {
	ID         string           `json:"id" doc:"Changes each time the node starts."`
	Name       string           `json:"name"`
	State      driver.NodeState `json:"state" enum:"active,cordoned,draining,drained"`
	Sockets    int64            `json:"sockets"`
	Rooms      int64            `json:"rooms" doc:"Rooms in the node's memory."`
	Partitions int              `json:"partitions" doc:"Partitions the node owns, out of 271; 0 without a cluster."`
	Version    string           `json:"version"`
	StartedAt  time.Time        `json:"startedAt"`
}

// Partitions lists the owner of each partition.
type Partitions struct {
	Owners []*string `json:"owners" nullable:"false" doc:"The id of each partition's node, by the partition's number; null if nobody owns it now. Empty if one node has all rooms."`
}
