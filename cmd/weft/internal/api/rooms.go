package api

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/weftsync/weft/room"
)

// mapStatus attaches to err the [room.Host] error that its HTTP status stands for.
func mapStatus(err error, of map[int]error) error {
	var p *Problem
	if errors.As(err, &p) && of[p.Status] != nil {
		return mappedError{err, of[p.Status]}
	}
	return err
}

// isUnsupported reports whether the server rejected a route or parameter as unknown, as earlier versions do.
func isUnsupported(err error) bool {
	var p *Problem
	return errors.As(err, &p) && (p.Status == http.StatusMethodNotAllowed ||
		p.Status == http.StatusNotFound && strings.HasPrefix(p.Detail, "there is nothing at this address") ||
		p.Status == http.StatusBadRequest && strings.HasPrefix(p.Detail, "unknown parameter"))
}

// upgrading reports whether the problem stands for [room.ErrUpgrading].
func (p *Problem) upgrading() bool { return strings.HasPrefix(p.Detail, room.ErrUpgrading.Error()) }

// Is recognizes [room.ErrDamaged], which any call on a room may report, of the archive or of Redis.
func (p *Problem) Is(target error) bool {
	return target == room.ErrDamaged && strings.HasPrefix(p.Detail, "the room is damaged")
}

// page is a page of a list.
type page[T any] struct {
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
		var p page[T]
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
	query := url.Values{}
	if len(keys) > 0 {
		query["keys"] = keys
	}
	s := new(room.Snapshot)
	_, err := c.JSON(ctx, Request{Method: http.MethodGet, Path: Path("rooms", id, "document"), Query: query, Retry: true}, s)
	if err != nil {
		return nil, mapStatus(err, map[int]error{http.StatusNotFound: room.ErrNoRoom})
	}
	return s, nil
}

// Write changes a document, as [room.Host] does. It generates a key if there is none, so that it
// can retry.
func (c *Client) Write(ctx context.Context, id string, w room.Write) (timestamp int64, err error) {
	body, err := json.Marshal(struct {
		Patches json.RawMessage `json:"documentPatches"`
		Client  string          `json:"clientId,omitempty"`
	}{w.Patches, w.Client})
	if err != nil {
		return 0, fmt.Errorf("%w: this is not JSON", room.ErrBadPatch)
	}
	if w.Key == "" {
		w.Key = NewKey()
	}
	header := http.Header{"Idempotency-Key": {w.Key}}
	if w.If != nil {
		header.Set("If-Match", `"`+strconv.FormatInt(*w.If, 10)+`"`)
	}
	var answer struct {
		Timestamp int64 `json:"timestamp"`
	}
	_, err = c.JSON(ctx, Request{Method: http.MethodPatch, Path: Path("rooms", id, "document"), Header: header, Body: body, Retry: true}, &answer)
	return answer.Timestamp, mapStatus(err, map[int]error{
		http.StatusNotFound: room.ErrNoRoom, http.StatusPreconditionFailed: room.ErrChanged, http.StatusRequestEntityTooLarge: room.ErrTooLarge,
	})
}

// Create makes a room, as [room.Host] does.
func (c *Client) Create(ctx context.Context, id string, s *room.Snapshot) (info room.Info, err error) {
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
	return info, mapStatus(err, map[int]error{
		http.StatusConflict: room.ErrExists, http.StatusPreconditionFailed: room.ErrExists, http.StatusRequestEntityTooLarge: room.ErrTooLarge,
	})
}

// Restore implements [room.Restorer] for a document and a dry run. It also returns [room.ErrUpgrading]
// if the server is of an earlier version.
func (c *Client) Restore(ctx context.Context, id string, r room.Restore) (done room.Restored, err error) {
	body := bytes.NewBufferString(`{"dryRun":` + strconv.FormatBool(r.DryRun) + `,"document":`)
	if _, err := r.Document.WithBooleanExists().WriteTo(body); err != nil {
		return done, err
	}
	body.WriteByte('}')
	err = c.withRepairs(ctx, Request{
		Method: http.MethodPost, Path: Path("rooms", id, "restore"), Header: http.Header{"Idempotency-Key": {NewKey()}}, Body: body.Bytes(), Retry: true,
	}, &done)
	var p *Problem
	if isUnsupported(err) || errors.As(err, &p) && (p.upgrading() || p.Status == http.StatusNotImplemented) {
		return done, mappedError{err, room.ErrUpgrading}
	}
	return done, mapStatus(err, map[int]error{http.StatusNotFound: room.ErrNoRoom, http.StatusRequestEntityTooLarge: room.ErrTooLarge})
}

// Delete deletes a room, as [room.Host] does. A server of an earlier version closes it for as long
// as it is configured to.
func (c *Client) Delete(ctx context.Context, id string, closedFor time.Duration) error {
	r := Request{Method: http.MethodDelete, Path: Path("rooms", id), Query: url.Values{"closedFor": {closedFor.String()}}}
	_, err := c.JSON(ctx, r, nil)
	if isUnsupported(err) {
		r.Query = nil
		_, err = c.JSON(ctx, r, nil)
	}
	return mapStatus(err, map[int]error{http.StatusNotFound: room.ErrNoRoom})
}

// NewKey returns a new Idempotency-Key, which makes a change safe to retry.
func NewKey() string { return rand.Text() }
