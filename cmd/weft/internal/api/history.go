package api

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"time"

	"github.com/weftsync/weft/room"
)

// History is like [Client.JSON], for a request that needs a room's history. Its errors say what a server
// lacks for that.
func (c *Client) History(ctx context.Context, r Request, into any) (text []byte, err error) {
	text, err = c.JSON(ctx, r, into)
	if p, ok := errors.AsType[*Problem](err); ok && (p.Status == http.StatusNotImplemented || p.Status == http.StatusGone) {
		err = mappedError{errors.New(p.Detail), err} // the rest of the detail suits any caller
	}
	return text, err
}

// DocumentAt reads an earlier document. at has the parameter at or version.
func (c *Client) DocumentAt(ctx context.Context, id string, at url.Values) (*room.Snapshot, error) {
	s, header := new(room.Snapshot), http.Header{}
	if _, err := c.History(ctx, Request{Method: http.MethodGet, Path: Path("rooms", id, "document"), Query: at, Retry: true, ResponseHeader: &header}, s); err != nil {
		return nil, err
	}
	if changed, err := time.Parse(time.RFC3339Nano, header.Get("Weft-Time")); err == nil {
		s = s.WithChanged(changed)
	}
	return s, nil
}
