package roomhttp

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/room"
)

func (a *api) exportOperations() []operation {
	return []operation{
		{
			method: "GET", path: "/v1/export", id: "listExport", scope: RoomsRead,
			summary: "Lists what a backup must read: the ids of all rooms, including those that were deleted or cannot be read.",
			params: []*huma.Param{
				prefixParam, query("after", "string", "Only rooms after this one: `next` from the previous page."), limitParam,
				query("only", "string", "`redis` leaves out the rooms that are only in a cluster's archive, and works while that is lost."),
			},
			status: http.StatusOK, responseBody: asJSON(apiv1.Export{}), errors: []int{http.StatusNotImplemented},
			do: a.listExport,
		},
		{
			method: "GET", path: "/v1/rooms/{room}/export", id: "exportRoom", scope: RoomsRead,
			summary: "Returns a room as a data folder holds it: its document, and a member record with its bans, grants and deletion, if any. " +
				"Without the scope sessions the bans and grants are left out, and the header Weft-Left-Out says so if there are any.",
			status: http.StatusOK, responseBody: asJSON(apiv1.Snapshot{}), errors: []int{http.StatusNotFound, http.StatusInternalServerError},
			do: a.exportRoom,
		},
	}
}

func (a *api) listExport(x *exchange) error {
	limit, err := x.limit()
	if err != nil {
		return err
	}
	list, err := a.exportList(x.text("only"))
	if err != nil {
		return err
	}
	listing, o := apiv1.Export{Items: []string{}}, room.ListOptions{After: x.text("after"), Limit: limit + 1}
	if o.After == "" {
		if err := a.besideRooms(x, &listing); err != nil {
			return err
		}
	}
	for _, o.Prefix = range x.prefixes(x.text("prefix")) {
		for more := true; more && len(listing.Items) <= limit; {
			var ids []string
			if ids, more, err = list(x.r.Context(), o); err != nil {
				return a.archiveUnread(err, "the archive cannot be read")
			}
			for _, o.After = range ids {
				if x.caller.May(RoomsRead, o.After) {
					listing.Items = append(listing.Items, o.After)
				}
			}
		}
	}
	if len(listing.Items) > limit {
		listing.Items, listing.Next = listing.Items[:limit], &listing.Items[limit-1]
	}
	return x.send(http.StatusOK, listing)
}

// exportList returns the host's list of all rooms, or of those in Redis.
func (a *api) exportList(only string) (func(context.Context, room.ListOptions) ([]string, bool, error), error) {
	switch {
	case only == "":
		return a.config.Host.ExportIDs, nil
	case only != "redis":
		return nil, problem(http.StatusBadRequest, "only must be redis, or left out")
	case a.driven.Cluster == nil:
		return nil, problem(http.StatusNotImplemented, "this node has no Redis; leave out only")
	}
	return a.driven.Cluster.ExportIDsInRedis, nil
}

// besideRooms tells a backup about what is not in any room. That does not concern a caller that has,
// or asks for, only some of the rooms.
func (a *api) besideRooms(x *exchange, listing *apiv1.Export) (err error) {
	if !slices.Equal(x.prefixes(x.text("prefix")), []string{""}) {
		return nil
	}
	if a.driven.Single != nil {
		if listing.Unlisted, err = a.driven.Single.Unlisted(x.r.Context()); err != nil {
			return err
		}
		listing.Unlisted = slices.DeleteFunc(listing.Unlisted, func(name string) bool { return !x.caller.May(RoomsRead, name) })
	}
	if a.config.Revocations != nil {
		all, err := a.config.Revocations.All(x.r.Context())
		listing.Revoked = len(all) > 0 || err != nil // the backup meets the error when it reads them
	}
	return nil
}

func (a *api) exportRoom(x *exchange) error {
	s, free, err := a.export(x)
	defer free()
	if errors.Is(err, room.ErrBadSnapshot) && !errors.Is(err, room.ErrDamaged) {
		a.config.Logger.Warn("a room cannot be exported", "room", truncate(x.room), "error", err)
		return problem(http.StatusInternalServerError, "its stored data cannot be read (see the node's log)")
	}
	if err != nil {
		return a.archiveUnread(err, "the room is not in Redis, and the archive cannot be read")
	}
	if len(document.MeasuresOf(s)) > 0 && !x.caller.May(Sessions, x.room) {
		if s.OnlyBans() {
			return x.may(Sessions, x.room)
		}
		x.w.Header().Set("Weft-Left-Out", "bans")
		s = document.WithRecord(s, meta.WithMeasures(document.RecordOf(s), nil))
	}
	x.w.Header().Set("Content-Type", "application/json")
	_, _ = s.WriteTo(x.w) // the caller may be gone
	return nil
}

// export reads a room. The result counts as memory in use until free is called, even on error.
func (a *api) export(x *exchange) (s *room.Snapshot, free func(), err error) {
	info, err := a.config.Host.Info(x.r.Context(), x.room)
	if err != nil && !errors.Is(err, room.ErrNoRoom) {
		return nil, func() {}, err
	}
	claim := a.bodies.begin(x, budget.BodySending)
	if err = claim.grow(int64(info.Bytes)); err == nil {
		s, err = a.config.Host.Export(x.r.Context(), x.room)
	}
	if err == nil { // the size of a deleted room is known only now
		err = claim.grow(int64(s.Size() - info.Bytes))
	}
	return s, claim.free, err
}
