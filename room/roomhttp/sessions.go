package roomhttp

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/text/naming"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/room"
)

func (a *api) sessionOperations() []operation {
	return []operation{
		{
			method: "GET", path: "/v1/rooms/{room}/sessions", id: "listSessions", scope: Sessions,
			summary: "Lists a room's sessions on all nodes.",
			params:  []*huma.Param{query("after", "string", "Only sessions after this one: `next` from the previous page."), limitParam},
			status:  http.StatusOK, responseBody: asJSON(apiv1.List[apiv1.Session]{}), errors: []int{http.StatusNotFound},
			do: a.listSessions,
		},
		{
			method: "PATCH", path: "/v1/rooms/{room}/sessions/{session}", id: "changeSession", scope: Sessions,
			summary:     "Changes a session's permissions, role and metadata. A new token from its client overrides them. To change them for a person, give the subject a grant.",
			requestBody: asJSON(apiv1.Regrant{}), status: http.StatusOK, responseBody: asJSON(apiv1.Session{}), errors: []int{http.StatusNotFound, http.StatusConflict},
			do: a.changeSession,
		},
		{
			method: "DELETE", path: "/v1/rooms/{room}/sessions/{session}", id: "endSession", scope: Sessions,
			summary: "Removes a session from a room. Its client reconnects at once, unless it is banned.",
			params: []*huma.Param{
				query("ban", "string", "How long to ban the client, on all nodes, such as 10m."),
				query("reason", "string", "The reason sent to the client."),
			},
			status: http.StatusNoContent, errors: []int{http.StatusNotFound},
			do: a.endSession,
		},
	}
}

// sessions returns the room's sessions, sorted by id. The room must exist.
func (a *api) sessions(x *exchange) ([]apiv1.Session, error) {
	infos, err := a.config.Host.Sessions(x.r.Context(), x.room)
	if err == nil && len(infos) == 0 {
		_, err = a.config.Host.Info(x.r.Context(), x.room)
	}
	if err != nil {
		return nil, err
	}
	var list []apiv1.Session
	for _, i := range infos {
		if i.Hidden() {
			continue
		}
		s := apiv1.Session{ID: i.ID, ClientID: i.Client, Permissions: i.Permission, Role: i.Role, Metadata: i.Metadata, Node: cmp.Or(i.Node, a.config.Node)}
		s.Subject = unlessEmpty(i.Subject)
		if err := driver.CheckRole(a.driven.Rules, i.Role); err != nil {
			s.Warning = err.Error()
		}
		if at := driver.SessionBegan(i.ID).UTC(); !at.IsZero() {
			s.ConnectedAt = &at
		}
		list = append(list, s)
	}
	slices.SortFunc(list, func(a, b apiv1.Session) int { return strings.Compare(a.ID, b.ID) })
	return list, nil
}

func (a *api) listSessions(x *exchange) error {
	list, err := a.sessions(x)
	if err != nil {
		return err
	}
	return sendListing(x, list, func(s apiv1.Session) string { return s.ID })
}

// sendListing sends the requested part of list, which must be sorted by id.
func sendListing[T any](x *exchange, list []T, id func(T) string) error {
	limit, err := x.limit()
	if err != nil {
		return err
	}
	after := x.text("after")
	list = slices.DeleteFunc(list, func(item T) bool { return after != "" && id(item) <= after })
	listing := apiv1.List[T]{Items: list[:min(limit, len(list))]}
	if len(list) > limit {
		listing.Next = new(id(list[limit-1]))
	}
	if listing.Items == nil {
		listing.Items = []T{}
	}
	return x.send(http.StatusOK, listing)
}

// session returns the session named in the path.
func (a *api) session(x *exchange) (apiv1.Session, error) {
	list, err := a.sessions(x)
	if err != nil {
		return apiv1.Session{}, err
	}
	at := slices.IndexFunc(list, func(s apiv1.Session) bool { return s.ID == x.r.PathValue("session") })
	if at < 0 {
		return apiv1.Session{}, room.ErrNoSession
	}
	return list[at], nil
}

// omittedRole is a request's role before its body is decoded. JSON cannot spell it, and null makes the pointer nil.
const omittedRole = "\xff"

// givenRole returns the role that a decoded request names, or nil if it names none.
func givenRole(decoded *string) *string {
	if role := cmp.Or(decoded, new("")); *role != omittedRole {
		return role
	}
	return nil
}

func (a *api) changeSession(x *exchange) error {
	change := apiv1.Regrant{Role: new(omittedRole)}
	if err := a.bodies.decode(x, &change); err != nil {
		return err
	}
	ctx, host, id := x.r.Context(), a.config.Host, x.r.PathValue("session")
	if p := change.Permissions; p != nil && !p.Valid() {
		return problem(http.StatusBadRequest, "permissions must be %s or %s", room.ReadOnly, room.ReadWrite)
	}
	role := givenRole(change.Role)
	if err := a.checkAgainstGrant(x, change.Permissions, role); err != nil {
		return err
	}
	if role != nil { // first, since its refusal says that nothing has changed
		if err := a.setRole(x, id, *role); err != nil {
			return err
		}
	}
	if p := change.Permissions; p != nil {
		if err := host.SetPermission(ctx, x.room, id, *p); err != nil {
			return err
		}
	}
	if m := change.Metadata; m != nil {
		if string(m) == "null" {
			m = nil
		}
		if err := host.SetMetadata(ctx, x.room, id, m); err != nil {
			return err
		}
	}
	s, err := a.session(x)
	if err != nil {
		return err
	}
	return x.send(http.StatusOK, s)
}

func (a *api) setRole(x *exchange, session, role string) error {
	if err := naming.CheckRole(role); err != nil {
		return problem(http.StatusBadRequest, "role %v", err)
	}
	return a.config.Host.SetRole(x.r.Context(), x.room, session, role)
}

func (a *api) endSession(x *exchange) error {
	ban, err := x.duration("ban", 0, 0, maxBan)
	if err != nil {
		return err
	}
	s, err := a.session(x)
	if err != nil {
		return err
	}
	ctx, host, reason := x.r.Context(), a.config.Host, wire.CutReason(x.text("reason"))
	if ban > 0 {
		if err := host.Ban(ctx, x.room, s.ClientID, ban, reason); err != nil {
			return err
		}
	}
	err = host.Disconnect(ctx, x.room, s.ID, wire.PolicyViolation(cmp.Or(reason, "removed from the room")))
	if err != nil && !(ban > 0 && errors.Is(err, room.ErrNoSession)) { // the ban may have closed it
		return err
	}
	return nil
}

// maxBan is the longest ban. Anything longer is a mistake, or a permanent ban, which belongs in the
// application's authorizer.
const maxBan = 10 * 365 * 24 * time.Hour

// duration reads a parameter such as 10m, between two bounds.
func (x *exchange) duration(name string, otherwise, lower, upper time.Duration) (time.Duration, error) {
	text := x.text(name)
	if text == "" {
		return otherwise, nil
	}
	d, err := shorttext.ParseDuration(text)
	if err != nil || d < lower || d > upper {
		return 0, problem(http.StatusBadRequest, "%s must be a duration such as 30s, 10m or 24h, from %s to %s", name, lower, upper)
	}
	return d, nil
}
