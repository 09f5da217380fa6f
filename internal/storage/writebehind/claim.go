package writebehind

import (
	"context"
	"time"

	"github.com/weftsync/weft/internal/text/setting"
)

// Cluster is what an archive needs to know of the cluster whose node writes to it.
type Cluster interface {
	// Shows reports whether a node of this cluster has lately announced that it holds the archive with a token.
	Shows(ctx context.Context, token string) (bool, error)
	// Announce makes Shows true of a token for some seconds, on all nodes.
	Announce(ctx context.Context, token string) error
	// Witness returns the text that any node last gave to SetWitness, or "".
	Witness(ctx context.Context) (string, error)
	SetWitness(ctx context.Context, text string) error
	// Leads reports whether this node does the work that the cluster needs only once.
	Leads() bool
}

// Claim is a cluster node's request to write to an archive.
type Claim struct {
	Node, ClusterID string
	Cluster         Cluster
	Spelling        setting.Spelling // for the error that refuses the claim
}

// Rollbacks says whether an archive was rolled back.
type Rollbacks struct {
	Last  time.Time // when any node last found that it had; zero if none has
	Count int64     // how often this process has learnt of it
}

// Notify is how a single node's archive tells the node that its rooms must be written again.
type Notify struct {
	WentBack func() // it must not wait for the archive; nil keeps the previous callback
}
