package driver

import (
	"context"
	"errors"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/policy"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/wire"
)

// inspectWrite returns the violations in a backend's write. An update creates a singleton that is missing, and then needs a
// version like any creation. Reading the singleton first is enough, since it disappears only with its room.
func (h Host) inspectWrite(ctx context.Context, room string, patches []byte, set *rules.Set) ([]rules.Violation, error) {
	found, ifMissing := policy.InspectPatches(patches, set)
	if len(ifMissing) == 0 {
		return found, nil
	}
	keys := make([]string, len(ifMissing))
	for i, v := range ifMissing {
		keys[i] = v.Key
	}
	s, err := h.Document(ctx, room, keys)
	if errors.Is(err, request.ErrNoRoom) {
		return found, nil // the write says so
	}
	if err != nil {
		return nil, err
	}
	singletons := document.Open(s)
	for _, v := range ifMissing {
		if singletons.Live(wire.AppendQuoted(nil, v.Key)) == nil {
			found = append(found, v)
		}
	}
	return found, nil
}
