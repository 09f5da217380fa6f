package owner

import (
	"github.com/weftsync/weft/cluster/internal/delivery"
	"github.com/weftsync/weft/cluster/internal/replog"
)

// fanout collects a partition's outputs and sends them to the edges.
type fanout struct {
	replog.Fanout
	p *partition
}

func (p *partition) newFanout() fanout {
	return fanout{replog.Fanout{Owner: p.env.ID, Partition: p.number, Epoch: p.epoch, Delivered: p.log.deliveredUpto}, p}
}

// emit sends the collected bundles, if the node is still allowed to. Large diffs are replaced by a
// Hold, and follow when they have been built.
func (t *fanout) emit() {
	p, bundles := t.p, t.Take()
	if len(bundles) == 0 || !p.env.Lease.Wait(p.ctx) || p.ctx.Err() != nil {
		return
	}
	var diffs []replog.Output
	for _, b := range bundles {
		if b.OnlyReceipts() && p.replica.Edges[b.Edge].Gone != 0 {
			continue
		}
		for n := range b.Outputs {
			o := &b.Outputs[n]
			if o.Diff != nil {
				o.To = replog.DiffFor(o.To, o.Diff.Kind())
				diffs = append(diffs, *o)
				o.Diff, o.Hold = nil, true
			}
			p.env.RecordApplied(o)
		}
		p.send(b, p)
	}
	for n := range diffs {
		p.want(&diffs[n])
	}
}

// send passes a bundle to its edge. The outbox drops it once from is fenced, unless from is nil.
func (p *partition) send(b *replog.Bundle, from delivery.Owner) {
	if b.Edge == p.env.ID {
		p.config.Edge.Receive(b)
		return
	}
	data := replog.EncodeBundle(b, p.config.Written())
	if p.config.Outbox.TooLarge(b.Edge, len(data)) {
		data = replog.EncodeBundle(b.Missing(), p.config.Written())
	}
	p.config.Outbox.Send(b.Edge, from, data)
}

// farewell notifies the edges if another node has taken the partition; see [replog.Fanout.Farewell].
func (p *partition) farewell() {
	if !p.fenced.Load() || p.handedOver.Load() || !p.caughtUp {
		return
	}
	t := p.newFanout()
	for _, b := range t.Farewell(p.replica) {
		p.send(b, nil)
	}
}
