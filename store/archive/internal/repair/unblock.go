package repair

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/archive/internal/objects"
	"github.com/weftsync/weft/store/archive/internal/rooms"
)

// withUnblocking returns a view of st that calls Unblock for the first [objects.BlockedError], and retries blocked
// writes.
func withUnblocking(st *rooms.Store) *rooms.Store {
	return &rooms.Store{Store: st.View(&unblocker{Backend: st.Backend})}
}

type unblocker struct {
	objects.Backend
	once sync.Once
	err  error // the result of Unblock
}

func (u *unblocker) Put(ctx context.Context, key string, body []byte, was format.Tag) (format.Tag, error) {
	tag, err := u.Backend.Put(ctx, key, body, was)
	blocked, ok := errors.AsType[*objects.BlockedError](err)
	if !ok {
		return tag, err
	}
	if u.once.Do(func() { u.err = blocked.Unblock(ctx) }); u.err != nil {
		return "", fmt.Errorf("%w; %w", u.err, err)
	}
	return u.Backend.Put(ctx, key, body, was)
}
