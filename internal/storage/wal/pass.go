package wal

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
)

// Bounds on the memory of one room's [Replayed.Changes]. A running node keeps no more for an archive either. Without a
// history, the changes only name the authors of the last seconds for a webhook.
const (
	historyBytes = 32 << 20
	authorsBytes = 1 << 20
)

// pass is one attempt to apply a tail's entries to a stored room. An entry that fails leaves the document half changed. So it
// aborts the pass, and the next pass starts again without it.
type pass struct {
	document *document.Document
	changed  bool // an entry has been applied
	aborted  bool // an entry has failed, and document is useless
	failed   failedEntries
	invalid  error // describes the first entry that could not be parsed

	changes      []document.Change // the latest changes that were applied
	freeBytes    int64             // the memory that is left for changes
	dropsContent bool              // changes keeps only who has made a change, and when

	trimmedBytes int64 // the result of [Tails.each]
}

// failedEntries is the entries that have aborted this pass or an earlier one.
type failedEntries struct {
	seqs  []int64 // their sequence numbers
	first error   // describes the first of them
}

// applyEntries applies the entries after a sequence number, and returns the pass that has reached the end.
func (t *Tails) applyEntries(ctx context.Context, tail *tail, base *document.Snapshot, after int64, files bool) (*pass, error) {
	freeBytes := 2 * min(historyBytes/2, t.cache.limit) // halved first, since the limit may be the largest number
	if files {
		freeBytes = authorsBytes
	}
	var failed failedEntries
	for {
		p := &pass{document: document.Open(base), failed: failed, dropsContent: files, freeBytes: freeBytes}
		trimmedBytes, err := t.each(ctx, tail, func(r record) {
			if r.kind == kindEntry && r.seq > after {
				p.apply(r)
			}
		})
		if err != nil {
			return nil, err
		}
		if !p.aborted {
			p.trimmedBytes = trimmedBytes
			return p, nil
		}
		failed = p.failed
	}
}

// apply applies an entry if it begins where the document is. Otherwise the document has it, or it follows a hole. An
// invalid entry counts as a hole.
func (p *pass) apply(r record) {
	if p.aborted || slices.Contains(p.failed.seqs, r.seq) {
		return
	}
	e, err := parseEntry(bytes.Clone(r.body))
	if err != nil {
		p.invalid = cmp.Or(p.invalid, fmt.Errorf("%s cannot be read: %w", r.describe(), err))
		return
	}
	if e.before != p.document.Timestamp() {
		return
	}
	p.document, err = e.apply(p.document)
	if err != nil { // it may quote the document, and so is not passed on
		p.aborted = true
		p.failed.seqs = append(p.failed.seqs, r.seq)
		p.failed.first = cmp.Or(p.failed.first, fmt.Errorf("%w: %s, at timestamp %d", errBadChange, r.describe(), e.before))
		return
	}
	p.changed = true
	for _, c := range e.changes {
		p.keep(c)
	}
}

// explain adds the first invalid entry, which may be the cause, to the error for changes that are lost.
func (p *pass) explain(lost error) error {
	if p.invalid == nil {
		return lost
	}
	return fmt.Errorf("%w; %w", lost, p.invalid)
}

// keep adds a change, and drops the oldest changes if that exceeds the bound.
func (p *pass) keep(c document.Change) {
	if p.dropsContent {
		c.Patches = nil
		c.Flips = nil
		c.State = nil
	}
	p.changes = append(p.changes, c)
	p.freeBytes -= document.MemoryOfChange(&c)
	for p.freeBytes < 0 && len(p.changes) > 1 {
		p.freeBytes += document.MemoryOfChange(&p.changes[0])
		p.changes[0] = document.Change{}
		p.changes = p.changes[1:]
	}
}
