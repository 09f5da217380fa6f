package archive

import "context"

// whole returns a head, for reading only, that lists all snapshots and segments of the room.
func (a *Archive) whole(_ context.Context, _ string, h *head) (*head, error) { return h, nil }
