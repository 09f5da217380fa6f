package api

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/room"
)

// The modes of a server's rules that commands tell apart.
const (
	NoRules  = "none"
	Enforced = "enforce"
)

// RulesMode returns the mode of the server's rules.
func (c *Client) RulesMode(ctx context.Context) (string, error) {
	var answer struct{ Mode string }
	_, err := c.JSON(ctx, Request{Method: http.MethodGet, Path: "/rules", Retry: true}, &answer)
	return answer.Mode, err
}

// Repairs is the part of a response that lists repairs.
type Repairs struct {
	Repairs     []rules.Violation `json:"repairs,omitempty"`
	MoreRepairs int               `json:"moreRepairs,omitempty"`
}

// RepairsOf converts a list to its form in a response.
func RepairsOf(l rules.List) Repairs { return Repairs{l.Items, l.More} }

// List returns the repairs as a list.
func (r Repairs) List() rules.List { return rules.List{Items: r.Repairs, More: r.MoreRepairs} }

type repairsKey struct{}

// WithRepairs is like [driver.WithRepairs], and works for a [Client] too.
func WithRepairs(ctx context.Context) (context.Context, *rules.List) {
	ctx, list := driver.WithRepairs(ctx)
	return context.WithValue(ctx, repairsKey{}, list), list
}

// withRepairs is like [Client.JSON], and adds the response's repairs to the context's list.
func (c *Client) withRepairs(ctx context.Context, r Request, into any) error {
	text, err := c.JSON(ctx, r, into)
	var answer Repairs
	if list, ok := ctx.Value(repairsKey{}).(*rules.List); ok && err == nil && json.Unmarshal(text, &answer) == nil {
		list.Add(answer.Repairs, answer.MoreRepairs)
	}
	return err
}

// Preview returns a document as the server's rules would repair it, which is s if it obeys them.
func (c *Client) Preview(ctx context.Context, s *room.Snapshot) (*room.Snapshot, rules.List, error) {
	repaired, found, err := c.preview(ctx, s)
	if limit, ok := partLimit(err, s); ok {
		return c.previewInParts(ctx, s, limit)
	}
	return repaired, found, err
}

// preview is [Client.Preview] with one request.
func (c *Client) preview(ctx context.Context, s *room.Snapshot) (*room.Snapshot, rules.List, error) {
	body, err := s.WithBooleanExists().MarshalJSON()
	if err != nil {
		return nil, rules.List{}, err
	}
	var answer struct {
		Document *room.Snapshot
		Repairs
	}
	_, err = c.JSON(ctx, Request{Method: http.MethodPost, Path: "/rules/preview", Body: body, Retry: true}, &answer)
	if answer.Document != nil {
		s = answer.Document
	}
	return s, answer.List(), err
}

// Checked is the outcome of a check or a repair.
type Checked struct {
	Timestamp      int64             `json:"timestamp,omitempty"`
	Violations     []rules.Violation `json:"violations,omitempty"` // those that remain
	MoreViolations int               `json:"moreViolations,omitempty"`
	Repairs
}

// Check finds what breaks the rules in a room, and may repair it.
func (c *Client) Check(ctx context.Context, id string, repair bool) (done Checked, err error) {
	r := Request{Method: http.MethodGet, Path: Path("rooms", id, "check"), Retry: true}
	if repair {
		r.Method, r.Path = http.MethodPost, Path("rooms", id, "repair")
	}
	_, err = c.JSON(ctx, r, &done)
	return done, mapStatus(err, map[int]error{http.StatusNotFound: room.ErrNoRoom})
}
