package driver

import (
	"context"
	"encoding/json"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/request"
)

// DocumentFor reads at least the part of a document that a query needs. An owner in a cluster sends only that part.
// q is a *search.Query, whose package must not become a dependency of package room.
func (h Host) DocumentFor(ctx context.Context, room string, q any) (*document.Snapshot, error) {
	text, err := json.Marshal(q)
	a, err := h.sendIfValid(ctx, room, &request.Request{Kind: request.AskRead, Text: text}, err)
	return a.Snapshot, err
}
