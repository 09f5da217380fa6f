package roomhttp

import (
	"context"
	"net/http"

	"github.com/danielgtaylor/huma/v2"
	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/internal/text/naming"
	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/room"
)

func (a *api) usageOperations() []operation {
	return []operation{{
		method: "GET", path: "/v1/usage", id: "getUsage", scope: RoomsRead,
		summary: "Counts rooms, sessions and stored bytes, such as those of one customer. A key that is limited to some rooms counts only those.",
		params:  []*huma.Param{query("prefix", "string", "Only rooms whose ids begin with this prefix, such as `acme/`. It must not end in a letter or digit.")},
		status:  http.StatusOK, responseBody: asJSON(apiv1.Usage{}), errors: []int{http.StatusNotImplemented},
		do: a.getUsage,
	}}
}

func (a *api) getUsage(x *exchange) error {
	if err := naming.CheckPrefix(x.text("prefix")); err != nil {
		return problem(http.StatusBadRequest, "prefix %s", err)
	}
	var usage apiv1.Usage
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
func (a *api) addStoredBytes(ctx context.Context, ids []string, to *apiv1.Usage) error {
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
