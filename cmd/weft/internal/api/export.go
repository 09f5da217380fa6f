package api

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/weftsync/weft/room"
)

// exportListing is a part of what a backup must read.
type exportListing struct {
	listing[string]
	Unlisted []string `json:"unlisted"`
	Revoked  bool     `json:"revoked"`
}

func (c *Client) firstListing(ctx context.Context) (p exportListing, err error) {
	err = c.get(ctx, "/export", room.ListOptions{Limit: 1}, &p)
	return p, err
}

// ExportIDs implements [room.Host].
func (c *Client) ExportIDs(ctx context.Context, o room.ListOptions) (ids []string, more bool, err error) {
	var p exportListing
	err = c.get(ctx, "/export", o, &p)
	return p.Items, p.Next != nil, err
}

// ExportIDsInRedis is [Client.ExportIDs] without the rooms that are only in a cluster's archive.
func (c *Client) ExportIDsInRedis(ctx context.Context, o room.ListOptions) (ids []string, more bool, err error) {
	var p exportListing
	query := listQuery(o)
	query.Set("only", "redis")
	_, err = c.JSON(ctx, Request{Method: http.MethodGet, Path: "/export", Query: query, Retry: true}, &p)
	return p.Items, p.Next != nil, err
}

// Unlisted implements [driver.Unlister].
func (c *Client) Unlisted(ctx context.Context) ([]string, error) {
	p, err := c.firstListing(ctx)
	return p.Unlisted, err
}

// Export implements [room.Host]. If the bans cannot be read, it returns the rest of the room
// together with an error.
func (c *Client) Export(ctx context.Context, id string) (*room.Snapshot, error) {
	response, err := c.Do(ctx, Request{Method: http.MethodGet, Path: Path("rooms", id, "export"), Retry: true})
	if err != nil {
		return nil, mapStatus(err, map[int]error{http.StatusNotFound: room.ErrNoRoom})
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, fmt.Errorf("the response was interrupted: %w", err)
	}
	s, err := room.ParseSnapshot(text)
	if err == nil && response.Header.Get("Weft-Left-Out") != "" {
		err = errors.New("its bans are left out: the API key needs the scope sessions")
	}
	return s, err
}
