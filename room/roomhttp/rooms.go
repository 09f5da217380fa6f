package roomhttp

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strconv"

	"github.com/danielgtaylor/huma/v2"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
)

func (a *api) roomOperations() []operation {
	return []operation{
		{
			method: "GET", path: "/v1/rooms", id: "listRooms", scope: RoomsRead,
			summary: "Lists rooms, including those without sessions, sorted bytewise by id.",
			params: []*huma.Param{
				prefixParam,
				query("deleted", "boolean", "Also lists the rooms that were deleted or erased."),
				query("after", "string", "Only rooms after this one: `next` from the previous page."),
				limitParam,
			},
			status: http.StatusOK, responseBody: asJSON(apiv1.List[apiv1.Room]{}), errors: []int{http.StatusNotImplemented},
			do: a.listRooms,
		},
		{
			method: "GET", path: "/v1/rooms/{room}", id: "getRoom", scope: RoomsRead,
			summary: "Returns information about a room.",
			status:  http.StatusOK, responseBody: asJSON(apiv1.Room{}), errors: []int{http.StatusNotFound},
			do: a.getRoom,
		},
		{
			method: "PUT", path: "/v1/rooms/{room}", id: "createRoom", scope: RoomsWrite,
			summary: "Creates a room, empty or from a snapshot.",
			params: []*huma.Param{
				query("repair", "boolean", "Repairs a document that breaks the rules, instead of answering 422."),
				header("If-None-Match", "`*`: if the room exists already, the answer is 412 and not 409."),
			},
			requestBody: asJSON(apiv1.Snapshot{}),
			status:      http.StatusCreated, responseBody: asJSON(apiv1.Room{}),
			errors:      []int{http.StatusConflict, http.StatusInsufficientStorage},
			conditional: true, keys: storedByRoom, do: a.createRoom,
		},
		{
			method: "DELETE", path: "/v1/rooms/{room}", id: "deleteRoom", scope: RoomsWrite,
			summary: "Deletes a room. Its clients are disconnected, and nobody can join it for a day, or until it is recreated.",
			params: append([]*huma.Param{
				query("closedFor", "string", "How long nobody can join it, such as 1h, instead of a day."),
				query("erase", "boolean", "Also removes its content, files and history for good, even if it is already deleted. No returning page brings them back."),
			}, conditionHeaders...),
			status: http.StatusNoContent, errors: []int{http.StatusNotFound},
			conditional: true, keys: storedByRoom, do: a.deleteRoom,
		},
		{
			method: "POST", path: "/v1/rooms/{room}/copy", id: "copyRoom", scope: RoomsWrite,
			summary: "Creates another room from this room's document, now or as it was, and its files. Deleted components are not copied.",
			params: []*huma.Param{
				ifMatchHeader, ifUnmodifiedSinceHeader,
				header("If-None-Match", "ETags that the document must not have. Or `*`: if the new room exists already, the answer is 412 and not 409."),
			},
			requestBody: asJSON(apiv1.Copy{}),
			status:      http.StatusCreated, responseBody: asJSON(apiv1.Room{}),
			errors:      append([]int{http.StatusConflict, http.StatusInsufficientStorage}, historyErrors...),
			conditional: true, keys: storedByRoom, do: a.copyRoom,
		},
	}
}

// limitParam is a parameter of every list.
var limitParam = func() *huma.Param {
	p := query("limit", "integer", "The maximum number of results.")
	p.Schema.Minimum, p.Schema.Maximum, p.Schema.Default = new(1.0), new(float64(maxLimit)), defaultLimit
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
func (a *api) shown(i room.Info) apiv1.Room {
	i.Owner = cmp.Or(i.Owner, a.config.Node)
	return apiv1.Room{ID: i.ID, Timestamp: i.Timestamp, Keys: i.Keys, Bytes: i.Bytes, Sessions: i.Sessions, LastChange: i.LastChange, Owner: i.Owner, Damaged: i.Damaged, Deleted: i.Deleted}
}

func (a *api) getRoom(x *exchange) error {
	info, err := a.config.Host.Info(x.r.Context(), x.room)
	if err != nil {
		return err
	}
	return x.send(http.StatusOK, a.shown(info))
}

func (a *api) createRoom(x *exchange) error {
	if err := x.conditions.ofNewRoom(); err != nil {
		return err
	}
	if repair, err := x.boolean("repair"); err != nil {
		return err
	} else if repair {
		x.enableRepair()
	}
	text, free, err := a.bodies.read(x, a.bodies.maxBytes)
	defer free()
	if err != nil {
		return err
	}
	if err := a.reserveDocument(x, text); err != nil {
		return err
	}
	var snapshot *room.Snapshot
	if len(text) > 0 {
		if snapshot, err = readDocument(text, "state", "timestamp"); err != nil {
			return err
		}
	}
	var g room.Guard
	g.Key, g.Body = x.idempotency(text)
	x.dropBody(text)
	return a.create(x, x.room, snapshot, g, nil)
}

// create creates a room and sends the response.
func (a *api) create(x *exchange, id string, s *room.Snapshot, g room.Guard, at *apiv1.Point) error {
	x.target = id
	isCopy := id != x.room
	isShared := isCopy && at == nil && a.driven.Peers == nil // with the original room
	if !isShared && (isCopy || g.Key != "") {                // otherwise the document is dropped once it is text again
		x.hold(s)
	}
	info, err := a.createOnce(x, id, s, g)
	if errors.Is(err, room.ErrExists) && x.conditions.noneMatch.any {
		return problem(http.StatusPreconditionFailed, "%s", err.Error())
	}
	if err != nil {
		return err
	}
	shown := a.shown(info)
	shown.At, shown.Repairs = at, shownRepairs(x.repairs)
	return x.send(http.StatusCreated, shown)
}

// createOnce creates a room. Without a key, a repeat gets 409, and overwrites nothing.
func (a *api) createOnce(x *exchange, id string, s *room.Snapshot, g room.Guard) (room.Info, error) {
	if g.Key == "" {
		return a.config.Host.Create(x.r.Context(), id, s)
	}
	return a.config.Host.CreateGuarded(x.r.Context(), id, s, g)
}

// erases reports whether the request is for an erasure.
func (x *exchange) erases() bool { return x.op.id == "deleteRoom" && x.values.Get("erase") == "true" }

func (a *api) deleteRoom(x *exchange) error {
	closedFor, err := x.duration("closedFor", a.config.DeletedRoomTTL, 0, math.MaxInt64)
	if err != nil {
		return err
	}
	if erase := x.query("erase"); len(erase) > 1 || len(erase) == 1 && erase[0] != "true" && erase[0] != "false" {
		return problem(http.StatusBadRequest, "erase must be true or false")
	}
	what := x.text("closedFor")
	if x.erases() {
		what += " erase"
	}
	var g room.Guard
	g.Key, g.Body = x.idempotency([]byte(what))
	return a.conditionally(x, func(must *int64) error {
		g.If = must
		switch {
		case x.erases():
			return a.config.Host.Erase(x.r.Context(), x.room, closedFor, g)
		case g == room.Guard{}:
			return a.config.Host.Delete(x.r.Context(), x.room, closedFor)
		}
		return a.config.Host.DeleteGuarded(x.r.Context(), x.room, closedFor, g)
	})
}

func (a *api) copyRoom(x *exchange) error {
	var c apiv1.Copy
	if err := a.bodies.decode(x, &c); err != nil {
		return err
	}
	if err := checkID("to", c.To); err != nil {
		return err
	}
	if err := cmp.Or(x.may(RoomsRead, x.room), x.may(RoomsWrite, c.To)); err != nil {
		return err
	}
	at, err := atOrVersion(c.At, c.Version)
	if err != nil {
		return err
	}
	what := []byte(x.room)
	if !at.IsZero() {
		what = fmt.Appendf(what, "\xff%q%q", c.At, at.Version) // no room id has that byte
	}
	var g room.Guard
	g.Key, g.Body = x.idempotency(what) // the new room remembers the key
	if g.Key != "" {
		x.target = c.To
		// A retry gets the first response, even if the original room has changed.
		switch first, err := a.config.Host.CreateGuarded(x.r.Context(), c.To, nil, room.Guard{If: impossibleTimestamp(), Key: g.Key, Body: g.Body}); {
		case err == nil:
			shown := a.shown(first)
			shown.At, _ = a.locate(x, at)
			return x.send(http.StatusCreated, shown)
		case !errors.Is(err, room.ErrChanged) && !errors.Is(err, room.ErrExists):
			return err
		}
	}
	x.enableRepair()
	ofOriginal := x.conditions
	ofOriginal.noneMatch.any = false // that is about the new room
	if !at.IsZero() {
		return a.copyAt(x, at, ofOriginal, c.To, g)
	}
	info, err := a.config.Host.Info(x.r.Context(), x.room)
	if err != nil {
		return err
	}
	if err := a.fits(x, 0, info.Bytes); err != nil {
		return err
	}
	snapshot, free, err := a.document(x, info)
	defer free()
	if err != nil {
		return err
	}
	if err := ofOriginal.check(asOf(info, snapshot)); err != nil {
		return err
	}
	if err := a.copyFiles(x, c.To); err != nil {
		return err
	}
	return a.create(x, c.To, snapshot.WithoutTombstones(), g, nil)
}

// copyAt creates a room from an earlier moment. As for a restore, the preconditions are about the present.
func (a *api) copyAt(x *exchange, at history.Moment, c conditions, to string, g room.Guard) error {
	if c.match.given || !c.holdsFrom(0) {
		now, err := a.config.Host.Info(x.r.Context(), x.room)
		if err == nil {
			err = c.check(now)
		}
		if err != nil {
			return err
		}
	}
	used, err := a.locate(x, at)
	if err != nil {
		return err
	}
	snapshot, free, err := a.documentAt(x, at)
	defer free()
	if err == nil {
		err = a.fits(x, document.ResidentMemoryOf(snapshot), snapshot.Size())
	}
	if err != nil {
		return err
	}
	if err := a.copyFiles(x, to); err != nil {
		return err
	}
	return a.create(x, to, snapshot.WithoutTombstones(), g, used)
}
