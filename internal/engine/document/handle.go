package document

// Handle is the part of a [Document] that the engine's drivers may use. It is not safe for
// concurrent use; a [Snapshot] of it is.
type Handle struct {
	_   [0]func() // handles cannot be compared
	doc *Document // nil in the zero Handle, which is an empty document
}

// HandleOf returns a handle of d.
func HandleOf(d *Document) *Handle { return &Handle{doc: d} }

func (h *Handle) document() *Document {
	if h.doc == nil {
		return New()
	}
	return h.doc
}

// Timestamp returns the number of frames that have changed the document, provided no timestamps
// were forgotten.
func (h *Handle) Timestamp() int64 { return h.document().timestamp }

// Len is the number of keys, tombstones included.
func (h *Handle) Len() int { return h.document().Len() }

// Size returns the approximate length of the document's JSON, in bytes.
func (h *Handle) Size() int { return h.document().size }

// Snapshot returns the document's current state. It is cheap: nothing is copied until the document changes.
func (h *Handle) Snapshot() *Snapshot { return h.document().Snapshot() }

// SizeAfter estimates the JSON size in bytes of the slabs changed after timestamp; see
// [Snapshot.Slabs]. It visits every component in those slabs, but stops once the total exceeds
// enough.
func (h *Handle) SizeAfter(timestamp int64, enough int) (n int) {
	for _, p := range h.document().slabs {
		if p.latest <= timestamp {
			continue
		}
		if n > enough {
			return n
		}
		for _, c := range p.components {
			n += c.TextSize()
		}
	}
	return n
}
