package roomhttp

import (
	"bytes"
	"cmp"
	"errors"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/weftsync/weft/room"
)

func (a *api) roomOperations() []operation {
	return []operation{
		{
			method: "GET", path: "/v1/rooms", id: "listRooms", scope: RoomsRead,
			does: "Lists rooms, including those without sessions, sorted bytewise by id.",
			params: []*huma.Param{
				query("prefix", "string", "Only rooms whose ids begin with this prefix."),
				query("after", "string", "Only rooms after this one: `next` from the previous page."),
				pageLimit,
			},
			status: http.StatusOK, gives: asJSON(List[Room]{}), errors: []int{http.StatusNotImplemented},
			do: a.listRooms,
		},
		{
			method: "GET", path: "/v1/rooms/{room}", id: "getRoom", scope: RoomsRead,
			does:   "Returns information about a room.",
			status: http.StatusOK, gives: asJSON(Room{}), errors: []int{http.StatusNotFound},
			do: a.getRoom,
		},
		{
			method: "PUT", path: "/v1/rooms/{room}", id: "createRoom", scope: RoomsWrite,
			does:   "Creates a room, empty or from a snapshot.",
			params: []*huma.Param{header("If-None-Match", "`*`: if the room exists already, the answer is 412 and not 409.")},
			takes:  asJSON(Snapshot{}),
			status: http.StatusCreated, gives: asJSON(Room{}),
			errors: []int{http.StatusConflict, http.StatusPreconditionFailed, http.StatusRequestEntityTooLarge, http.StatusInsufficientStorage},
			do:     a.createRoom,
		},
		{
			method: "DELETE", path: "/v1/rooms/{room}", id: "deleteRoom", scope: RoomsWrite,
			does:   "Deletes a room. Its clients are disconnected, and nobody can join it for a day, or until it is recreated.",
			params: []*huma.Param{query("closedFor", "string", "How long nobody can join it, such as 1h, instead of a day.")},
			status: http.StatusNoContent, errors: []int{http.StatusNotFound},
			do: a.deleteRoom,
		},
		{
			method: "POST", path: "/v1/rooms/{room}/copy", id: "copyRoom", scope: RoomsWrite,
			does:   "Creates another room from this room's current document. Deleted components are not copied.",
			takes:  asJSON(Copy{}),
			status: http.StatusCreated, gives: asJSON(Room{}),
			errors: []int{http.StatusNotFound, http.StatusConflict, http.StatusRequestEntityTooLarge, http.StatusInsufficientStorage},
			do:     a.copyRoom,
		},
	}
}

// Room describes a room.
type Room struct {
	ID         string     `json:"id"`
	Timestamp  int64      `json:"timestamp" doc:"The document's timestamp; it grows with every change."`
	Keys       int        `json:"keys" doc:"Components, without deleted ones."`
	Bytes      int        `json:"bytes" doc:"The approximate size of its document."`
	Sessions   int        `json:"sessions" doc:"Connected now."`
	LastChange *time.Time `json:"lastChange" doc:"When its document was changed last; null if that is not known."`
	Owner      string     `json:"owner" doc:"The name of the node that owns it."`
}

// Copy says where a room is copied to.
type Copy struct {
	To string `json:"to" doc:"The id of the new room."`
}

// List is a page of a list.
type List[T any] struct {
	Items []T     `json:"items" nullable:"false"`
	Next  *string `json:"next" doc:"Pass this as the after parameter to get the next page; null if this is the last."`
}

// pageLimit is a parameter of every list.
var pageLimit = func() *huma.Param {
	p := query("limit", "integer", "The maximum number of results.")
	least, most := 1.0, float64(maxLimit)
	p.Schema.Minimum, p.Schema.Maximum, p.Schema.Default = &least, &most, defaultLimit
	return p
}()

const defaultLimit, maxLimit = 100, 1000

// limit returns how many items the caller wants.
func (x *exchange) limit() (int, error) {
	text := x.text("limit")
	if text == "" {
		return defaultLimit, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 || n > maxLimit {
		return 0, problem(http.StatusBadRequest, "limit must be a number from 1 to %d; to get the next page, set after to the value of next", maxLimit)
	}
	return n, nil
}

// shown converts room info to its API form.
func (a *api) shown(i room.Info) Room {
	i.Owner = cmp.Or(i.Owner, a.config.Node)
	return Room(i)
}

func (a *api) listRooms(x *exchange) error {
	limit, err := x.limit()
	if err != nil {
		return err
	}
	page := List[Room]{Items: []Room{}}
	o := room.ListOptions{After: x.text("after"), Limit: limit + 1}
	for _, o.Prefix = range x.prefixes(x.text("prefix")) {
		for more := true; more; {
			var rooms []room.Info
			if rooms, more, err = a.config.Host.List(x.r.Context(), o); err != nil {
				return err
			}
			for _, r := range rooms {
				o.After = r.ID
				if !x.caller.May(RoomsRead, r.ID) {
					continue
				}
				if len(page.Items) == limit {
					page.Next = &page.Items[limit-1].ID
					return x.send(http.StatusOK, page)
				}
				page.Items = append(page.Items, a.shown(r))
			}
		}
	}
	return x.send(http.StatusOK, page)
}

// prefixes returns sorted, non-overlapping prefixes that cover the rooms the caller may see whose
// ids start with asked.
func (x *exchange) prefixes(asked string) (list []string) {
	narrow, ok := x.caller.(Narrow)
	if !ok {
		return []string{asked}
	}
	for _, p := range slices.Sorted(slices.Values(narrow.RoomPrefixes())) {
		if strings.HasPrefix(asked, p) {
			return []string{asked}
		}
		if strings.HasPrefix(p, asked) && (len(list) == 0 || !strings.HasPrefix(p, list[len(list)-1])) {
			list = append(list, p)
		}
	}
	return list
}

func (a *api) getRoom(x *exchange) error {
	info, err := a.config.Host.Info(x.r.Context(), x.room)
	if err != nil {
		return err
	}
	return x.send(http.StatusOK, a.shown(info))
}

func (a *api) createRoom(x *exchange) error {
	condition := x.header("If-None-Match")
	if condition != "" && condition != "*" {
		return problem(http.StatusBadRequest, "If-None-Match can only be * here")
	}
	text, free, err := a.bodies.read(x, a.bodies.all)
	defer free()
	if err != nil {
		return err
	}
	var snapshot *room.Snapshot
	if len(bytes.TrimSpace(text)) > 0 {
		if snapshot, err = room.ParseSnapshot(text); err != nil {
			return problem(http.StatusBadRequest, "%s", err.Error())
		}
	}
	if err := a.fits(len(text)); err != nil {
		return err
	}
	info, err := a.config.Host.Create(x.r.Context(), x.room, snapshot)
	if errors.Is(err, room.ErrExists) && condition != "" {
		return problem(http.StatusPreconditionFailed, "%s", err.Error())
	}
	if err != nil {
		return err
	}
	return x.send(http.StatusCreated, a.shown(info))
}

func (a *api) deleteRoom(x *exchange) error {
	closedFor, err := x.duration("closedFor", a.config.DeletedRoomTTL, 0, math.MaxInt64)
	if err != nil {
		return err
	}
	if err := a.config.Host.Delete(x.r.Context(), x.room, closedFor); err != nil {
		return err
	}
	x.w.WriteHeader(http.StatusNoContent)
	return nil
}

func (a *api) copyRoom(x *exchange) error {
	var c Copy
	if err := a.bodies.decode(x, &c); err != nil {
		return err
	}
	if err := checkID("to", c.To); err != nil {
		return err
	}
	for _, allowed := range []error{x.may(RoomsRead, x.room), x.may(RoomsWrite, c.To)} {
		if allowed != nil {
			return allowed
		}
	}
	info, err := a.config.Host.Info(x.r.Context(), x.room)
	if err != nil {
		return err
	}
	if err := a.fits(info.Bytes); err != nil {
		return err
	}
	snapshot, free, err := a.document(x, info)
	defer free()
	if err != nil {
		return err
	}
	info, err = a.config.Host.Create(x.r.Context(), c.To, snapshot.WithoutTombstones())
	if err != nil {
		return err
	}
	return x.send(http.StatusCreated, a.shown(info))
}
