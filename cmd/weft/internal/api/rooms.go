package api

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/weftsync/weft/room"
)

// mapStatus attaches to err the [room.Host] error that its HTTP status stands for.
func mapStatus(err error, of map[int]error) error {
	if sentinel := of[StatusOf(err)]; sentinel != nil && !isUnknownRoute(err) {
		return mappedError{err, sentinel}
	}
	return err
}

// isUnknownRoute reports whether a 404 is about the address, and says nothing about a room.
func isUnknownRoute(err error) bool {
	p, ok := errors.AsType[*Problem](err)
	return ok && p.Status == http.StatusNotFound && strings.HasPrefix(p.Detail, "there is nothing at this address")
}

// Is recognizes [room.ErrDamaged], which any call on a room may report, of the archive or of Redis.
func (p *Problem) Is(target error) bool {
	return target == room.ErrDamaged && strings.HasPrefix(p.Detail, "the room is damaged")
}

// listing is a part of a list.
type listing[T any] struct {
	Items []T     `json:"items"`
	Next  *string `json:"next"`
}

// get reads a page of a list.
func (c *Client) get(ctx context.Context, path string, o room.ListOptions, into any) error {
	_, err := c.JSON(ctx, Request{Method: http.MethodGet, Path: path, Query: listQuery(o), Retry: true}, into)
	return err
}

func listQuery(o room.ListOptions) url.Values {
	query := url.Values{"limit": {strconv.Itoa(cmp.Or(o.Limit, 1000))}}
	if o.After != "" {
		query.Set("after", o.After)
	}
	if o.Prefix != "" {
		query.Set("prefix", o.Prefix)
	}
	return query
}

// all reads a whole list.
func all[T any](ctx context.Context, c *Client, path string) (items []T, err error) {
	for after := new(string); after != nil; {
		var p listing[T]
		if err := c.get(ctx, path, room.ListOptions{After: *after}, &p); err != nil {
			return nil, err
		}
		items, after = append(items, p.Items...), p.Next
	}
	return items, nil
}

// mappedError pairs a server error with the error it stands for.
type mappedError struct {
	error
	sentinel error
}

func (m mappedError) Unwrap() []error { return []error{m.error, m.sentinel} }

// Document reads a document, as [room.Host] does.
func (c *Client) Document(ctx context.Context, id string, keys ...string) (*room.Snapshot, error) {
	s := new(room.Snapshot)
	_, err := c.JSON(ctx, Request{Method: http.MethodGet, Path: Path("rooms", id, "document"), Query: url.Values{"keys": keys}, Retry: true}, s)
	if err != nil {
		return nil, mapStatus(err, map[int]error{http.StatusNotFound: room.ErrNoRoom})
	}
	return s, nil
}

// Create makes a room, as [room.Host] does.
func (c *Client) Create(ctx context.Context, id string, s *room.Snapshot) (room.Info, error) {
	info, err := c.create(ctx, id, s)
	if limit, ok := partLimit(err, s); ok {
		info, err = c.createInParts(ctx, id, s, limit)
	}
	return info, mapStatus(err, map[int]error{
		http.StatusConflict: room.ErrExists, http.StatusPreconditionFailed: room.ErrExists, http.StatusRequestEntityTooLarge: room.ErrTooLarge,
	})
}

// create makes a room with one request. s may be nil.
func (c *Client) create(ctx context.Context, id string, s *room.Snapshot) (info room.Info, err error) {
	var body []byte
	if s != nil {
		if body, err = s.WithBooleanExists().MarshalJSON(); err != nil {
			return info, err
		}
	}
	r := Request{Method: http.MethodPut, Path: Path("rooms", id), Header: http.Header{"If-None-Match": {"*"}}, Body: body}
	if c.Repair {
		r.Query = url.Values{"repair": {"true"}}
	}
	err = c.withRepairs(ctx, r, &info)
	return info, err
}

// Restore implements [room.Host] for a document and a dry run.
func (c *Client) Restore(ctx context.Context, id string, r room.Restore) (room.Restored, error) {
	done, err := c.restore(ctx, id, r.Document, nil, r.DryRun)
	if limit, ok := partLimit(err, r.Document); ok {
		done, err = c.restoreInParts(ctx, id, r, limit)
	}
	return done, mapStatus(err, map[int]error{http.StatusNotFound: room.ErrNoRoom, http.StatusRequestEntityTooLarge: room.ErrTooLarge})
}

// restore restores some keys, which are JSON strings, with one request. Nil means all keys.
func (c *Client) restore(ctx context.Context, id string, to *room.Snapshot, keys []string, dryRun bool) (done room.Restored, err error) {
	body := bytes.NewBufferString(`{"dryRun":` + strconv.FormatBool(dryRun) + `,"document":`)
	if _, err := to.WithBooleanExists().WriteTo(body); err != nil {
		return done, err
	}
	if keys != nil {
		body.WriteString(`,"keys":[` + strings.Join(keys, ",") + `]`)
	}
	body.WriteByte('}')
	err = c.withRepairs(ctx, Request{
		Method: http.MethodPost, Path: Path("rooms", id, "restore"), Header: http.Header{"Idempotency-Key": {NewKey()}}, Body: body.Bytes(), Retry: true,
	}, &done)
	return done, err
}

// Delete deletes a room, as [room.Host] does.
func (c *Client) Delete(ctx context.Context, id string, closedFor time.Duration) error {
	r := Request{Method: http.MethodDelete, Path: Path("rooms", id), Query: url.Values{"closedFor": {closedFor.String()}}}
	_, err := c.JSON(ctx, r, nil)
	return mapStatus(err, map[int]error{http.StatusNotFound: room.ErrNoRoom})
}

// NewKey returns a new Idempotency-Key, which makes a change safe to retry.
func NewKey() string { return rand.Text() }
