package owner

import (
	"context"
	"strconv"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/flow"
)

// offer is a partition that its owner has released to this node.
type offer struct {
	epoch uint64 // of that owner
	from  string // its incarnation
}

// Offer records that a partition's owner has released it to this node.
func (o *Ownership) Offer(n int, epoch uint64, from string) {
	o.mu.Lock()
	o.offered[n] = offer{epoch, from}
	o.mu.Unlock()
	flow.Wake(o.offers)
}

// takeOffers claims the partitions released to this node. The ring assigns any that it fails to
// get.
func (o *Ownership) takeOffers(ctx context.Context) {
	var candidates []claimCandidate
	o.mu.Lock()
	for n, x := range o.offered {
		if o.owned[n] == nil && !o.leaving && o.requested == driver.NodeActive {
			candidates = append(candidates, claimCandidate{partition: n, seenEpoch: strconv.FormatUint(x.epoch, 10), from: x.from})
		}
	}
	clear(o.offered)
	o.mu.Unlock()
	if !o.env.Lease.Valid() {
		return
	}
	if err := o.claim(ctx, candidates); err != nil && ctx.Err() == nil {
		o.env.Outages.Failed("partitions cannot be claimed", err)
	}
}

// Taken records that the new owner is serving a partition that this node handed over.
func (o *Ownership) Taken(n int) {
	if p := o.get(n); p != nil {
		flow.Wake(p.handover.taken)
	}
}
