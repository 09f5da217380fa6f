package owner

import (
	"github.com/weftsync/weft/cluster/internal/replog"
)

// fanout collects outputs into one bundle per edge.
type fanout struct {
	p     *partition
	edges map[string]*replog.Bundle
	order []string
	diffs []replog.Output // still to be built
}

func (t *fanout) add(id replog.ID, from string, outputs []replog.Output, v replog.Verdict) {
	b := t.bundle(from, id)
	b.Confirmed = t.p.replica.Edges[from].Number
	switch v {
	case replog.Gap:
		b.Expected = b.Confirmed + 1
	case replog.Applied:
		b.Expected = 0
	}
	t.addOutputs(outputs)
}

// addOutputs collects outputs, except those that the previous owner has sent.
func (t *fanout) addOutputs(outputs []replog.Output) {
	for n := range outputs {
		o := &outputs[n]
		if !o.Late && !o.ID.After(t.p.log.deliveredUpto) {
			continue
		}
		if o.Diff != nil {
			t.diffs = append(t.diffs, *o)
			o.Diff, o.Hold = nil, true
		}
		t.p.life.RecordApplied(o)
		b := t.bundle(o.Edge, o.ID)
		b.Outputs = append(b.Outputs, *o)
	}
}

func (t *fanout) bundle(edge string, upto replog.ID) *replog.Bundle {
	b := t.edges[edge]
	if b == nil {
		if t.edges == nil {
			t.edges = map[string]*replog.Bundle{}
		}
		b = &replog.Bundle{Edge: edge, Owner: t.p.life.ID, Partition: t.p.number, Epoch: t.p.epoch}
		t.edges[edge] = b
		t.order = append(t.order, edge)
	}
	if upto.After(b.Upto) {
		b.Upto = upto
	}
	return b
}

// emit sends the collected bundles, if the node is still allowed to.
func (t *fanout) emit() {
	p := t.p
	if len(t.order) == 0 {
		return
	}
	if !p.life.Lease.Wait(p.ctx) || p.ctx.Err() != nil {
		return
	}
	for _, edge := range t.order {
		b := t.edges[edge]
		if edge == p.life.ID {
			p.config.Edge.Receive(b)
			continue
		}
		data := replog.EncodeBundle(b, p.config.Written())
		if p.config.Outbox.TooLarge(edge, len(data)) {
			data = replog.EncodeBundle(b.Missing(), p.config.Written())
		}
		p.config.Outbox.Send(edge, p, data)
	}
	diffs := t.diffs
	t.edges, t.order, t.diffs = nil, nil, nil
	for n := range diffs {
		p.want(&diffs[n])
	}
}
