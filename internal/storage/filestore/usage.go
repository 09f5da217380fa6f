package filestore

import (
	"context"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
)

// StoredBytes sums the sizes of the given rooms' files and unfinished uploads. A room without files takes one request.
func (s *Store) StoredBytes(ctx context.Context, rooms []string) (int64, error) {
	var total atomic.Int64
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxConcurrentCopyReads)
	for _, id := range rooms {
		g.Go(func() error {
			keys, err := s.copies.all(ctx, roomPrefix(id))
			for _, key := range keys {
				if prefix, _ := splitKey(key); strings.HasPrefix(key, prefix+reservations) {
					_, size := splitNumber(key)
					total.Add(size)
				}
			}
			return err
		})
	}
	err := g.Wait()
	return total.Load(), err
}
