package engine

// edition says which release's behavior an event gets. Every owner in a cluster must get the same room
// from the same log, so a log entry is applied in the edition of its format version, which all nodes
// know. A change to what an event does to a document needs a new edition.
type edition int

const (
	edition1 edition = iota + 1 // releases 0.1 and 0.2
	edition2                    // 0.3: guards, restores, erasure, the sorting of resyncs, and rewording
	edition3                    // 0.4: restores of full rooms and of entities, and reverts that keep references; rules
	edition4                    // 0.5: a restricted page's claims earn no credit
)

// InEdition returns limits under which events are applied in an edition. Otherwise they get the newest.
func InEdition(l Limits, n int) Limits {
	l.edition = edition(n)
	return l
}

// has reports whether events get an edition's behavior.
func (l *Limits) has(e edition) bool {
	if l.FirstRules {
		return e == edition1
	}
	return l.edition == 0 || l.edition >= e
}
