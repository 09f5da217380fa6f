package api

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/room"
)

// Bans lists a room's bans, as [room.Host] does.
func (c *Client) Bans(ctx context.Context, id string) (bans []room.Ban, err error) {
	items, err := all[struct {
		ClientID, Reason string
		Until            time.Time
	}](ctx, c, Path("rooms", id, "bans"))
	for _, b := range items {
		bans = append(bans, room.Ban{Client: b.ClientID, Until: meta.Clock(b.Until), Reason: b.Reason})
	}
	return bans, err
}

// Measures implements [room.Moderator].
func (c *Client) Measures(ctx context.Context, id string) ([]room.Measure, error) {
	bans, err := c.Bans(ctx, id)
	if err != nil {
		return nil, err
	}
	type measure struct {
		Until       time.Time
		Reason      string
		Permissions room.Permission
		Role        *string
	}
	subjects, err := all[struct {
		Subject    string
		Ban, Grant *measure
	}](ctx, c, Path("rooms", id, "subjects"))
	if err != nil {
		return nil, err
	}
	list := meta.Measures(meta.Record{Bans: bans}, 0)
	for _, s := range subjects {
		for _, m := range []*measure{s.Ban, s.Grant} {
			if m != nil {
				list = append(list, room.Measure{Subject: s.Subject, Ban: m == s.Ban, Reason: m.Reason, Permission: m.Permissions, Role: m.Role, Until: meta.Clock(m.Until)})
			}
		}
	}
	return list, nil
}

// Moderate implements [room.Moderator], except that lifting a measure that the room lacks is an error.
func (c *Client) Moderate(ctx context.Context, id string, m room.Measure, d time.Duration) (err error) {
	path, body := Path("rooms", id, "subjects", m.Subject, "grant"), map[string]string{"ttl": d.String()}
	if m.Ban {
		path, body["reason"] = Path("rooms", id, "subjects", m.Subject, "ban"), m.Reason
	}
	if m.Client != "" {
		path = Path("rooms", id, "bans", m.Client)
	}
	if m.Permission != "" {
		body["permissions"] = string(m.Permission)
	}
	if m.Role != nil {
		body["role"] = *m.Role
	}
	if d > 0 {
		err = c.set(ctx, http.MethodPut, path, body)
	} else {
		_, err = c.JSON(ctx, Request{Method: http.MethodDelete, Path: path}, nil)
	}
	return mapStatus(err, map[int]error{http.StatusBadRequest: room.ErrBadMeasure})
}

// set sends a change that is safe to repeat.
func (c *Client) set(ctx context.Context, method, path string, members map[string]string) error {
	body, err := json.Marshal(members)
	if err == nil {
		_, err = c.JSON(ctx, Request{Method: method, Path: path, Body: body, Retry: true}, nil)
	}
	return err
}

// Revocations is a server's revocation list.
type Revocations struct{ c *Client }

// Revocations returns the server's revocation list.
func (c *Client) Revocations() Revocations { return Revocations{c} }

// All returns the end of each revocation, by name. A key that may not read them gets an error only
// if there may be some.
func (r Revocations) All(ctx context.Context) (map[string]time.Time, error) {
	items, err := all[struct {
		ID    string
		Until time.Time
	}](ctx, r.c, "/revocations")
	if StatusOf(err) == http.StatusForbidden {
		if first, listErr := r.c.firstListing(ctx); listErr == nil && !first.Revoked {
			return nil, nil
		}
	}
	if isUnknownRoute(err) { // an application that serves the API need not have a list
		return nil, nil
	}
	ends := make(map[string]time.Time, len(items))
	for _, item := range items {
		ends[item.ID] = item.Until
	}
	return ends, err
}

// Set revokes name until the given time. It does nothing if that is past.
func (r Revocations) Set(ctx context.Context, name string, until time.Time) error {
	left := time.Until(until)
	if left <= 0 {
		return nil
	}
	kind, who, _ := strings.Cut(name, ":")
	return r.c.set(ctx, http.MethodPost, "/revocations", map[string]string{kind: who, "ttl": left.String()})
}
