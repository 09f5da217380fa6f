package roomhttp

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/weftsync/weft/internal/observe/trace"
)

func (a *api) traceOperations() []operation {
	return []operation{{
		method: "GET", path: "/v1/trace", id: "traceRoom", scope: Admin,
		summary: "Streams a room's frames from all nodes: their kind, size, direction and time, never their content. If there are more than " +
			"can be shown, it says how many were left out.",
		params: []*huma.Param{query("room", "string", "The room's id.")},
		status: http.StatusOK, responseBody: types{eventStream: trace.Frame{}},
		streams: true, do: a.traceRoom,
	}}
}

// tracePollInterval is the polling interval for new frames.
const tracePollInterval = 500 * time.Millisecond

func (a *api) traceRoom(x *exchange) error {
	after := ""
	return a.streamPolled(x, tracePollInterval, func(ctx context.Context) (bool, error) {
		frames, next, err := a.driven.Node.Trace(ctx, x.room, after)
		after = next
		for _, f := range frames {
			f.Node = cmp.Or(f.Node, a.config.Node)
			text, err := json.Marshal(f)
			if err != nil {
				return false, err
			}
			_, _ = fmt.Fprintf(x.w, "data: %s\n\n", text) // Flush reports a disconnect
		}
		return len(frames) > 0, err
	})
}
