package archive

import (
	"cmp"
	"context"
	"sync/atomic"

	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/archive/internal/objects"
)

// StoredBytes implements [history.Record]. It reads only heads and volumes.
func (a *Archive) StoredBytes(ctx context.Context, ids []string) (int64, error) {
	var total atomic.Int64
	err := a.eachHead(ctx, ids, func(i int, h *format.Head, err error) error {
		if h == nil || !h.Exists && h.Erased == h.Timestamp {
			return objects.IgnoreDamage(err)
		}
		expanded, err := a.store.Expand(ctx, ids[i], h)
		total.Add(int64(len(h.Body)))
		counted := map[string]bool{} // a version may share its snapshot with the history
		for _, o := range cmp.Or(expanded, h).Objects() {
			if !counted[o.Name] {
				counted[o.Name] = true
				total.Add(o.Stored)
			}
		}
		return objects.IgnoreDamage(err)
	})
	return total.Load(), err
}
