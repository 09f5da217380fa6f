package api

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/weftsync/weft/room"
)

// Bans lists a room's bans, as [room.Host] does.
func (c *Client) Bans(ctx context.Context, id string) (bans []room.Ban, err error) {
	items, err := all[struct {
		ClientID, Reason string
		Until            time.Time
	}](ctx, c, Path("rooms", id, "bans"))
	for _, b := range items {
		bans = append(bans, room.Ban{Client: b.ClientID, Until: room.Clock(b.Until), Reason: b.Reason})
	}
	return bans, err
}

// Ban bans a client, as [room.Host] does, for a positive duration.
func (c *Client) Ban(ctx context.Context, id, client string, d time.Duration, reason string) error {
	err := c.set(ctx, http.MethodPut, Path("rooms", id, "bans", client), map[string]string{"ttl": d.String(), "reason": reason})
	if lacking(err) {
		return errors.New("the server runs an earlier version, which can ban only clients that are connected: upgrade it, or stop it and import into its storage")
	}
	return err
}

// set sends a change that is safe to repeat.
func (c *Client) set(ctx context.Context, method, path string, members map[string]string) error {
	body, err := json.Marshal(members)
	if err == nil {
		_, err = c.JSON(ctx, Request{Method: method, Path: path, Body: body, Again: true}, nil)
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
	var p *Problem
	if errors.As(err, &p) && p.Status == http.StatusForbidden {
		if first, wrong := r.c.firstPage(ctx); wrong == nil && !first.Revoked {
			return nil, nil
		}
	}
	if lacking(err) { // an application that serves the API need not have a list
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
