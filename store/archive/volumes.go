package archive

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"

	"golang.org/x/sync/errgroup"
)

// A head that lists more than maxListed snapshots and segments moves all but about keepListed to a volume.
const maxListed, keepListed = 192, 64

// volume names an object that holds a [listing].
type volume struct {
	object
	// Seq is not below the number of any of its entries, nor above that of any later one.
	Seq    int64 `json:"seq"`
	Oldest mark  `json:"oldest"`        // of its first snapshot
	Span   span  `json:"span,omitzero"` // of its segments
}

// listing is a part of a room's history, oldest first.
type listing struct {
	Snapshots []snapshot `json:"snapshots"` // never empty
	Segments  []segment  `json:"segments,omitempty"`
}

func (l listing) objects() (all []object) {
	for _, s := range l.Snapshots {
		all = append(all, s.object)
	}
	for _, s := range l.Segments {
		all = append(all, s.object)
	}
	return all
}

// split returns the snapshots before a number with the segments up to it, and the rest.
func (l listing) split(seq int64) (older, rest listing) {
	var i, j int
	for i < len(l.Snapshots) && l.Snapshots[i].Seq < seq {
		i++
	}
	for j < len(l.Segments) && l.Segments[j].Seq <= seq {
		j++
	}
	return listing{l.Snapshots[:i:i], l.Segments[:j:j]}, listing{l.Snapshots[i:], l.Segments[j:]}
}

// volume returns the content of a volume, and its entry without an object.
func (l listing) volume(seq int64) (volume, io.WriterTo) {
	v := volume{Seq: seq, Oldest: mark{l.Snapshots[0].Timestamp, l.Snapshots[0].Time}}
	for i, s := range l.Segments {
		if i == 0 {
			v.Span.From, v.Span.Start = s.From, s.Start
		}
		v.Span.Changes, v.Span.To, v.Span.End = v.Span.Changes+s.Changes, s.To, s.End
	}
	content, _ := json.Marshal(l) // strings and numbers cannot fail
	return v, bytes.NewReader(content)
}

// shelve moves the oldest entries of a head that has too many to a new volume.
func (d *draft) shelve() {
	if len(d.Snapshots)+len(d.Segments) <= maxListed {
		return
	}
	for _, s := range slices.Backward(d.Snapshots) {
		older, rest := d.split(s.Seq)
		if len(older.Snapshots) > 0 && len(rest.Snapshots)+len(rest.Segments) >= keepListed {
			v, content := older.volume(s.Seq)
			d.listing, d.shelved, d.Volumes = rest, older, append(slices.Clip(d.Volumes), v)
			d.uploads = append(d.uploads, upload{content: content, named: &d.Volumes[len(d.Volumes)-1].object})
			return
		}
	}
}

// keys returns the keys of the head's objects, and of those that it has just moved to a volume.
func (d *draft) keys(id string) []string {
	return append(d.head.keys(id), keysOf(id, d.shelved.objects())...)
}

// partial reports whether the head has volumes whose entries it does not list.
func (h *head) partial() bool { return len(h.Volumes) > 0 && !h.inlined }

// whole returns a head, for reading only, that lists all snapshots and segments of the room.
func (a *Archive) whole(ctx context.Context, id string, h *head) (*head, error) {
	if !h.partial() {
		return h, nil
	}
	parts := make([]listing, len(h.Volumes))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(requestsAtOnce)
	for i, v := range h.Volumes {
		g.Go(func() (err error) { parts[i], err = readObject(ctx, a, id, v.object, parseListing); return err })
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	w := *h
	w.listing, w.inlined = listing{}, true
	for _, l := range append(parts, h.listing) {
		w.Snapshots, w.Segments = append(w.Snapshots, l.Snapshots...), append(w.Segments, l.Segments...)
	}
	if !w.consistent() {
		return nil, a.damaged(headKey(id), errors.New("its volumes do not fit together"))
	}
	return &w, nil
}

func parseListing(content []byte) (l listing, err error) {
	if json.Unmarshal(content, &l) != nil || len(l.Snapshots) == 0 {
		return l, errors.New("it is not a volume")
	}
	return l, nil
}
