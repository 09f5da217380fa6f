package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/memory/cost"
	"github.com/weftsync/weft/room"
)

// A request takes several times the memory of its document, so a node serves rooms that it cannot take in one request. Such a
// room has grown by edits, and is written as edits again.

// partShare is the share of a room's greatest memory that one part may take, as a divisor.
const partShare = 32

// partLimit reports whether err refuses a document for lack of memory although the node could hold it, and returns the
// memory that one part may take.
func partLimit(err error, s *room.Snapshot) (bytes int, ok bool) {
	p, ok := errors.AsType[*Problem](err)
	if !ok || p.maxRoomMemory == 0 || s == nil {
		return 0, false
	}
	d := document.Open(s)
	if d.ResidentMemory()+driver.ExpectedIndexMemory(d) > p.maxRoomMemory/3 {
		return 0, false
	}
	return p.maxRoomMemory / partShare, cost.OfDocument(document.AppendJSON(nil, s)).Reread() <= p.maxRoomMemory
}

// part is the components of some whole entities, so that no page sees half a shape.
type part []*document.Component

// split divides components into parts that each take about limit bytes to write.
func split(components []*document.Component, limit int) (parts []part) {
	var ids []string
	entities := map[string]part{}
	for _, c := range components {
		id := entityOf(c)
		if entities[id] == nil {
			ids = append(ids, id)
		}
		entities[id] = append(entities[id], c)
	}
	var shape cost.Shape
	for _, id := range ids {
		if parts == nil || shape.Restore()+cost.Key*shape.Keys > limit {
			parts, shape = append(parts, nil), cost.Shape{}
		}
		for _, c := range entities[id] {
			shape.Add(c)
		}
		parts[len(parts)-1] = append(parts[len(parts)-1], entities[id]...)
	}
	return parts
}

// entityOf also joins the key "a" with the entity a, since a restore of that key takes both.
func entityOf(c *document.Component) string { return strings.TrimSuffix(patch.GroupOf(c.Key), `"`) }

// keys returns the part's keys as JSON strings.
func (p part) keys() (keys []string) {
	for _, c := range p {
		keys = append(keys, c.Key)
	}
	return keys
}

// createInParts creates an empty room with the timestamp of s, so that returning pages resync, and then fills it.
func (c *Client) createInParts(ctx context.Context, id string, s *room.Snapshot, limit int) (room.Info, error) {
	info, err := c.create(ctx, id, document.Excerpt(s, nil))
	if err != nil {
		return info, err
	}
	c.noteParts(id)
	tombstones := slices.DeleteFunc(slices.Collect(document.ComponentsOf(s).All()), (*document.Component).IsLive)
	for _, p := range split(tombstones, limit) { // pages that were offline need them
		const deletion = `:{"_exists":false}`
		body := `{"documentPatches":[{` + strings.Join(p.keys(), deletion+",") + deletion + `}]}`
		r := Request{Method: http.MethodPatch, Path: Path("rooms", id, "document"), Body: []byte(body), Retry: true}
		if _, err := c.JSON(ctx, r, nil); err != nil {
			return info, incomplete(err)
		}
	}
	done := room.Restored{Timestamp: info.Timestamp}
	err = c.restoreParts(ctx, id, room.Restore{Document: s}, split(slices.Collect(document.ComponentsOf(s).Live()), limit), &done)
	info.Timestamp, info.Keys = done.Timestamp, done.Created
	return info, incomplete(err)
}

// restoreInParts restores the entities that differ from the room's. Those are often few enough for one request.
func (c *Client) restoreInParts(ctx context.Context, id string, r room.Restore, limit int) (room.Restored, error) {
	present, err := c.Document(ctx, id)
	if err != nil {
		return room.Restored{}, err
	}
	all := slices.Collect(document.ComponentsOf(r.Document).Live())
	differs := map[string]bool{} // by entity
	has, wanted := document.Open(present), document.Open(r.Document)
	for _, c := range all {
		old := has.Live([]byte(c.Key))
		if old == nil {
			differs[entityOf(c)] = true
		} else if changed, missing := c.Compare(old); changed || missing {
			differs[entityOf(c)] = true
		}
	}
	for old := range document.ComponentsOf(present).Live() {
		if wanted.Live([]byte(old.Key)) == nil {
			all, differs[entityOf(old)] = append(all, old), true
		}
	}
	parts := split(slices.DeleteFunc(all, func(c *document.Component) bool { return !differs[entityOf(c)] }), limit)
	done := room.Restored{Timestamp: present.Timestamp()}
	if len(parts) <= 1 || r.DryRun {
		err = c.restoreParts(ctx, id, r, parts, &done)
		return done, err
	}
	c.noteParts(id)
	err = c.restoreParts(ctx, id, r, parts, &done)
	return done, incomplete(err)
}

// restoreParts restores the keys of each part, and adds the results to total.
func (c *Client) restoreParts(ctx context.Context, id string, r room.Restore, parts []part, total *room.Restored) error {
	wanted := document.Open(r.Document)
	for _, p := range parts {
		keys := p.keys()
		done, err := c.restore(ctx, id, wanted.Only(keys), keys, r.DryRun)
		if err != nil {
			return err
		}
		total.Timestamp = done.Timestamp
		total.Created += done.Created
		total.Changed += done.Changed
		total.Deleted += done.Deleted
		total.Entities.Created += done.Entities.Created
		total.Entities.Changed += done.Entities.Changed
		total.Entities.Deleted += done.Entities.Deleted
	}
	return nil
}

// previewInParts misses what only the whole document shows, such as too many entities. The room repairs that as the parts arrive.
func (c *Client) previewInParts(ctx context.Context, s *room.Snapshot, limit int) (*room.Snapshot, rules.List, error) {
	var all []*document.Component
	var found rules.List
	for _, p := range split(slices.Collect(document.ComponentsOf(s).All()), limit) {
		repaired, more, err := c.preview(ctx, document.Excerpt(s, p))
		if err != nil {
			return nil, found, err
		}
		all = slices.AppendSeq(all, document.ComponentsOf(repaired).All())
		found.Add(more.Items, more.More)
	}
	return document.Excerpt(s, all), found, nil
}

func (c *Client) noteParts(id string) {
	if c.OnParts != nil {
		c.OnParts(id)
	}
}

// incomplete explains the failure of a part. It returns nil if err is nil.
func incomplete(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("the room has only some of the parts, so repeat the command, an import with --resume: %w", err)
}
