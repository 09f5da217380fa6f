package api

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"github.com/weftsync/weft/room"
)

// meaning attaches to err the [room.Host] error that its HTTP status stands for.
func meaning(err error, of map[int]error) error {
	var p *Problem
	if errors.As(err, &p) && of[p.Status] != nil {
		return meant{err, of[p.Status]}
	}
	return err
}

// meant pairs a server error with the error it stands for.
type meant struct {
	error
	means error
}

func (m meant) Unwrap() []error { return []error{m.error, m.means} }

// List lists rooms, as [room.Host] does.
func (c *Client) List(ctx context.Context, o room.ListOptions) (rooms []room.Info, more bool, err error) {
	query := url.Values{}
	if o.Prefix != "" {
		query.Set("prefix", o.Prefix)
	}
	if o.After != "" {
		query.Set("after", o.After)
	}
	if o.Limit > 0 {
		query.Set("limit", strconv.Itoa(o.Limit))
	}
	var list struct {
		Items []room.Info `json:"items"`
		Next  *string     `json:"next"`
	}
	_, err = c.JSON(ctx, Request{Method: http.MethodGet, Path: "/rooms", Query: query, Again: true}, &list)
	return list.Items, list.Next != nil, err
}

// Document reads a document, as [room.Host] does.
func (c *Client) Document(ctx context.Context, id string, keys ...string) (*room.Snapshot, error) {
	query := url.Values{}
	if len(keys) > 0 {
		query["keys"] = keys
	}
	s := new(room.Snapshot)
	_, err := c.JSON(ctx, Request{Method: http.MethodGet, Path: Path("rooms", id, "document"), Query: query, Again: true}, s)
	if err != nil {
		return nil, meaning(err, map[int]error{http.StatusNotFound: room.ErrNoRoom})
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
	_, err = c.JSON(ctx, Request{Method: http.MethodPatch, Path: Path("rooms", id, "document"), Header: header, Body: body, Again: true}, &answer)
	return answer.Timestamp, meaning(err, map[int]error{
		http.StatusNotFound: room.ErrNoRoom, http.StatusPreconditionFailed: room.ErrChanged, http.StatusRequestEntityTooLarge: room.ErrTooLarge,
	})
}

// Create makes a room, as [room.Host] does.
func (c *Client) Create(ctx context.Context, id string, s *room.Snapshot) (info room.Info, err error) {
	var body []byte
	if s != nil {
		if body, err = s.MarshalJSON(); err != nil {
			return info, err
		}
	}
	_, err = c.JSON(ctx, Request{Method: http.MethodPut, Path: Path("rooms", id), Header: http.Header{"If-None-Match": {"*"}}, Body: body}, &info)
	return info, meaning(err, map[int]error{
		http.StatusConflict: room.ErrExists, http.StatusPreconditionFailed: room.ErrExists, http.StatusRequestEntityTooLarge: room.ErrTooLarge,
	})
}

// NewKey returns a new Idempotency-Key, which makes a change safe to retry.
func NewKey() string { return rand.Text() }
