package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/memory/cost"
	"github.com/weftsync/weft/internal/wire"
)

// Item is one author's burst of work, or one event of another kind.
type Item struct {
	// Kind is "edit", "resent", "restore", "revert", "import", "delete", "erase" or "gap".
	Kind               string
	From, To           int64 // the timestamps of its first and last change
	StartedAt, EndedAt time.Time
	Client, Subject    string
	OnBehalfOf         string // the user for whom a backend has acted, if it named one
	// Created, Changed and Deleted count components. One that was created or deleted is not also changed.
	Created, Changed, Deleted int
	// Entities counts shapes in the same way. One is created with its first component, and deleted with
	// its last. A singleton is no entity, and those of an erased room are not known.
	Entities Counts
	// TransientEntities is the number of entities that Entities counts both as created and as deleted.
	TransientEntities int
}

// Counts has the int fields Created, Changed and Deleted.
type Counts = meta.Counts

// Query selects items. Empty fields select all.
type Query struct {
	Span
	Subject, Client string // Subject also matches [Item.OnBehalfOf]
	Key             string // of a component that the item has touched, or the id of its entity
	Limit           int    // default 100
	After           string // [Page.Next] of the previous page
}

// Page is a part of a room's history, newest first. It may be short, or even empty, although more follows.
type Page struct {
	Items []Item
	Next  string // empty on the last page
	// Oldest and Latest are the first and last moment that are kept.
	Oldest, Latest Point
}

// ErrBadCursor means that [Query.After] is not the Next of a page.
var ErrBadCursor = errors.New("this is not the place where a page of history has ended")

// A listing ends once it has an item and listingBytes were read for it, and after searchBytes even without one.
const listingBytes, searchBytes = 1 << 20, 64 << 20

// cursor is where a page begins. Both fields are numbers of changes.
type cursor struct {
	upto   int64 // the last one when the first page was read; later ones would prolong its bursts
	before int64 // items that end here or later were on earlier pages
}

// List returns a page of a room's history. It may return [ErrBadCursor] and [ErrBackwards].
func (h *History) List(ctx context.Context, room string, q Query) (Page, error) {
	var at cursor
	upto := q.To
	if q.After != "" {
		if _, err := fmt.Sscanf(q.After, "%d.%d", &at.upto, &at.before); err != nil || at.before < 1 || at.String() != q.After {
			return Page{}, ErrBadCursor
		}
		upto = Timestamp(-1) // the first page has had the room archived
	}
	o, err := h.outline(ctx, room, upto)
	if err == nil {
		q.Span, err = o.resolve(q.Span)
	}
	listing := Page{Oldest: o.Oldest, Latest: o.Latest}
	if err != nil || o.unstored {
		return listing, err
	}
	t, err := h.begin(ctx, room)
	if err != nil {
		return listing, err
	}
	defer t.end()
	limit, read := cmp.Or(max(0, q.Limit), 100), 0
	entities := entityCounter{task: t, outline: o}
	for s, err := range h.record.Stretches(cost.Reading(ctx, 0), room, Scan{Span: q.Span, Before: at.before}) {
		if err != nil {
			return listing, wrapUnread(err)
		}
		last := s.First + int64(len(s.Changes)) - 1
		if read >= searchBytes || read >= listingBytes && listing.Items != nil {
			listing.Next = cursor{at.upto, last + 1}.String()
			break
		}
		at.upto, read = cmp.Or(at.upto, last), read+s.Bytes
		s.Changes = s.Changes[:max(0, min(last, at.upto)-s.First+1)]
		if err := affordTouched(ctx, s); err != nil {
			return listing, err
		}
		steps, err := q.steps(s)
		if err != nil {
			return listing, wrapUnread(err)
		}
		bursts := slices.DeleteFunc(q.bursts(steps), func(b *burst) bool { return at.before != 0 && b.last >= at.before })
		if bursts, err = t.withKey(ctx, o, bursts, q.Key); err != nil {
			return listing, err
		}
		entities.count(ctx, steps, bursts)
		for _, b := range bursts {
			if len(listing.Items) == limit {
				listing.Next = cursor{at.upto, b.last + 1}.String()
				return listing, nil
			}
			listing.Items = append(listing.Items, b.counted())
		}
	}
	return listing, nil
}

func (c cursor) String() string { return fmt.Sprintf("%d.%d", c.upto, c.before) }

// withKey returns the items that have touched a component or an entity, or all if key is empty.
func (t *task) withKey(ctx context.Context, o Outline, all []*burst, key string) (with []*burst, err error) {
	if key == "" {
		return all, nil
	}
	name := string(wire.AppendQuoted(nil, key))
	for _, b := range all {
		has := false
		for key := range b.touched {
			has = has || patch.Names(name, key)
		}
		if len(b.touched) == 0 && b.Created > 0 { // an import, whose keys are only in its snapshot
			s, err := t.document(ctx, o, Timestamp(b.To), 1)
			if err != nil {
				return nil, err
			}
			for key, live := range document.Keys(s) {
				has = has || live && patch.Names(name, key)
			}
		}
		if has {
			with = append(with, b)
		}
	}
	return with, nil
}
