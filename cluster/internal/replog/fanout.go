package replog

// Fanout decides what an owner sends to which edge. It collects the results of any number of
// entries into one bundle per edge.
type Fanout struct {
	Owner     string
	Partition int
	Epoch     uint64
	Delivered ID // the previous owner has sent all outputs up to here

	bundles []*Bundle
	byEdge  map[string]*Bundle
}

// AddEntry adds the result of applying entry id to r. The edge that appended the entry gets a
// bundle even if there are no outputs for it, because it is waiting for the confirmation.
func (f *Fanout) AddEntry(r *Replica, id ID, from string, outputs []Output, v Verdict) {
	if !id.After(f.Delivered) {
		return
	}
	b := f.bundle(from, id)
	b.Confirmed = r.Edges[from].Number
	switch v {
	case Gap:
		b.Expected = b.Confirmed + 1
	case Applied:
		b.Expected = 0
	}
	f.Add(outputs)
}

// Add adds outputs, except those that the previous owner has sent.
func (f *Fanout) Add(outputs []Output) {
	for n := range outputs {
		if o := &outputs[n]; o.Late || o.ID.After(f.Delivered) {
			b := f.bundle(o.Edge, o.ID)
			b.Outputs = append(b.Outputs, *o)
		}
	}
}

func (f *Fanout) bundle(edge string, upto ID) *Bundle {
	b := f.byEdge[edge]
	if b == nil {
		if f.byEdge == nil {
			f.byEdge = map[string]*Bundle{}
		}
		b = &Bundle{Edge: edge, Owner: f.Owner, Partition: f.Partition, Epoch: f.Epoch}
		f.byEdge[edge] = b
		f.bundles = append(f.bundles, b)
	}
	if upto.After(b.Upto) {
		b.Upto = upto
	}
	return b
}

// Take removes and returns the bundles collected so far.
func (f *Fanout) Take() []*Bundle {
	bundles := f.bundles
	f.bundles, f.byEdge = nil, nil
	return bundles
}
