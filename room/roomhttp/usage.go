package roomhttp

import (
	"context"
	"net/http"

	"github.com/danielgtaylor/huma/v2"
	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/room"
)

func (a *api) usageOperations() []operation {
	return []operation{{
		method: "GET", path: "/v1/usage", id: "getUsage", scope: RoomsRead,
		summary: "Counts rooms, sessions and stored bytes, such as those of one customer. A key that is limited to some rooms counts only those.",
		params:  []*huma.Param{prefixParam},
		status:  http.StatusOK, responseBody: asJSON(Usage{}), errors: []int{http.StatusNotImplemented},
		do: a.getUsage,
	}}
}

// Usage is what some rooms use together.
type Usage struct {
	Rooms         int   `json:"rooms" doc:"Without deleted ones."`
	Sessions      int   `json:"sessions" doc:"Connected now."`
	DocumentBytes int64 `json:"documentBytes" doc:"The approximate size of the documents."`
	FileBytes     int64 `json:"fileBytes" doc:"The size of the files, including those that deleted rooms still keep."`
	HistoryBytes  int64 `json:"historyBytes" doc:"The compressed size of the snapshots, changes and versions in the archive, including those of deleted rooms; 0 without an archive."`
}

func (a *api) getUsage(x *exchange) error {
	var usage Usage
	for rooms, err := range a.permittedRooms(x, room.ListOptions{Prefix: x.text("prefix"), Limit: maxLimit, Deleted: true}) {
		if err != nil {
			return err
		}
		ids := make([]string, len(rooms))
		for i, r := range rooms {
			ids[i] = r.ID
			usage.Sessions += r.Sessions
			usage.DocumentBytes += int64(r.Bytes)
			if !r.Deleted {
				usage.Rooms++
			}
		}
		if err := a.addStoredBytes(x.r.Context(), ids, &usage); err != nil {
			return err
		}
		x.timer.Reset(operationTimeout) // the limit is for each page, since a customer may have any number of rooms
	}
	return x.send(http.StatusOK, usage)
}

// addStoredBytes adds the sizes of some rooms' files and history.
func (a *api) addStoredBytes(ctx context.Context, ids []string, to *Usage) error {
	g, ctx := errgroup.WithContext(ctx)
	add := func(total *int64, storedBytes func(context.Context, []string) (int64, error)) {
		g.Go(func() error {
			bytes, err := storedBytes(ctx, ids)
			*total += bytes
			return err
		})
	}
	if a.driven.Files != nil {
		add(&to.FileBytes, a.driven.Files.StoredBytes)
	}
	if history, err := a.config.Host.History(); err == nil {
		add(&to.HistoryBytes, history.StoredBytes)
	}
	return g.Wait()
}
