package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/weftsync/weft/internal/storage/filestore"
)

// RoomsWithFiles lists the rooms that have files, and whose ids begin with prefix.
func (c *Client) RoomsWithFiles(ctx context.Context, prefix string) ([]string, error) {
	rooms, err := all[string](ctx, c, "/files")
	return slices.DeleteFunc(rooms, func(id string) bool { return !strings.HasPrefix(id, prefix) }), err
}

// FilesOf returns a room's files on the server. It sends no request.
func (c *Client) FilesOf(room string) Files { return Files{c, room} }

// Files is a room's files on a server. Its methods match those of [filestore.Room].
type Files struct {
	client *Client
	room   string
}

// All describes all files. If the server has files turned off, that is an error only for a room that is known to have some.
func (f Files) All(ctx context.Context) ([]filestore.Info, error) {
	list, err := all[filestore.Info](ctx, f.client, Path("rooms", f.room, "files"))
	if StatusOf(err) == http.StatusNotImplemented {
		if rooms, _ := f.client.RoomsWithFiles(ctx, f.room); !slices.Contains(rooms, f.room) {
			return nil, nil
		}
	}
	return list, err
}

// Open downloads a file. The result lacks the time of its creation.
func (f Files) Open(ctx context.Context, id string) (io.ReadCloser, filestore.Info, error) {
	response, err := f.client.Do(ctx, Request{Method: http.MethodGet, Path: Path("rooms", f.room, "files", id), Retry: true})
	if err != nil {
		return nil, filestore.Info{}, mapStatus(err, map[int]error{http.StatusNotFound: filestore.ErrNoFile})
	}
	sum := strings.Trim(strings.TrimPrefix(response.Header.Get("ETag"), "W/"), `"`)
	return response.Body, filestore.Info{ID: id, Size: response.ContentLength, Type: response.Header.Get("Content-Type"), SHA256: sum}, nil
}

// Put uploads a file, under the server's limits.
func (f Files) Put(ctx context.Context, u filestore.Upload) (info filestore.Info, created bool, err error) {
	body, err := io.ReadAll(u.Body) // so that it can be sent again
	if err != nil {
		return info, false, err
	}
	response, err := f.client.Do(ctx, Request{
		Method: http.MethodPut, Path: Path("rooms", f.room, "files", u.ID), Body: body, Retry: true,
		Header: http.Header{"Content-Type": {"application/octet-stream"}},
	})
	if err != nil {
		return info, false, err
	}
	defer response.Body.Close()
	if err := json.NewDecoder(response.Body).Decode(&info); err != nil {
		return info, false, fmt.Errorf("the response was interrupted: %w", err)
	}
	if u.SHA256 != "" && info.SHA256 != u.SHA256 {
		return info, false, errors.New("the bytes that the server stored differ from the file")
	}
	return info, response.StatusCode == http.StatusCreated, nil
}
