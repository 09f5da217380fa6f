package assembly

import (
	"context"
	"time"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/store/archive"
)

// A node that has never had a key to verify tokens with admits nobody, so it must not replace a node that does. It is not
// ready, which halts a rollout, but it serves the API and takes part in its cluster.

// RequireKeys keeps the node from being ready while check returns an error. Call it before [Node.Open].
func (n *Node) RequireKeys(check func() error) { n.Health.keys.Store(&check) }

// missingKeys returns the line that says why the node has no keys, if it has none.
func (h *Health) missingKeys() []string {
	check := h.keys.Load()
	if check == nil {
		return nil
	}
	err := (*check)()
	if err == nil {
		return nil
	}
	return []string{"no key to verify tokens with, so every page is refused: check --auth-jwks-url and its server; " + shorttext.OneLine(err)}
}

func (h *Health) hasKeys() bool { return len(h.missingKeys()) == 0 }

// shareKeyState lets the nodes of a cluster know which of them have keys.
func (n *Node) shareKeyState() {
	if host := n.Host().Driver(); host.Peers != nil {
		host.Peers.AnnounceKeys(n.Health.hasKeys)
		n.Health.peers.Store(&host.Peers)
	}
}

// allLackKeys reports whether no node that serves these rooms has keys. Then no other node could serve a caller better.
func (h *Health) allLackKeys() bool {
	if h.hasKeys() || Phase(h.phase.Load()) != Serving {
		return false
	}
	peers := h.peers.Load()
	return peers == nil || !(*peers).OthersHaveKeys()
}

// keysPollInterval is how often a waiting node checks whether it has keys.
const keysPollInterval = 100 * time.Millisecond

// AwaitKeys returns once a single node may take the archive from its holder: when it has keys, or the holder has gone.
// The error is the context's.
func (n *Node) AwaitKeys(ctx context.Context, a *archive.Archive) error {
	if n.Health.hasKeys() {
		return nil
	}
	n.Logger.Warn("this node leaves the archive to the node that has it, until it has a key to verify tokens with")
	n.Health.Wait(archive.ErrHeld)
	vacant := make(chan struct{})
	defer Background(func(ctx context.Context) {
		defer close(vacant)
		_ = a.AwaitVacancy(ctx) // it fails only when the wait is over anyway
	})()
	for !n.Health.hasKeys() && flow.Sleep(ctx, keysPollInterval, vacant) {
		select {
		case <-vacant:
			return nil
		default:
		}
	}
	return ctx.Err()
}
