// Package transfer copies rooms from a server, a data folder or Redis to a folder of files, and
// back. Whatever it cannot copy, it reports.
package transfer

import (
	"context"
	"fmt"
	"iter"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/rules"
)

// Result is the outcome for one room.
type Result string

// The results.
const (
	Exported  Result = "exported"
	Created   Result = "created"
	Restored  Result = "restored"
	Unchanged Result = "unchanged" // already up to date
	Deleted   Result = "deleted"   // its deletion was copied
	Skipped   Result = "skipped"
	Failed    Result = "failed"
)

// Job holds the callbacks for a transfer of several rooms.
type Job struct {
	// Prefix limits an export to the rooms whose ids begin with it. Unless it is empty, no revocations are exported.
	Prefix string
	// Each is called with the result for each room, one call at a time. err explains a failure.
	Each func(id string, result Result, err error)
	// Repaired is called before Each for an imported room whose file breaks the rules, one call at a time.
	Repaired func(id string, repairs rules.List)
	// Kept is called before Each for a deleted room whose earlier export has moved to path, one call at a time.
	Kept func(id, path string)
	// Revocations is called with the number of revocations that were copied.
	Revocations func(n int, result Result)
	// Files is called with the number of files that were copied for a room, one call at a time.
	Files func(n int)
	// OnError is called for each failure that is not about one of the source's rooms.
	OnError func(err error)
	// IsFatal reports whether an error makes it pointless to try other rooms.
	IsFatal func(error) bool

	reportMu   sync.Mutex
	reported   map[string]Result // the rooms of the last run for which Each was called
	incomplete bool              // an export could not list all rooms
}

// unlisted reports what a source holds besides its rooms.
func (j *Job) unlisted(ctx context.Context, from Source) {
	source, ok := from.Exporter.(driver.Unlister)
	if !ok {
		return
	}
	names, err := source.Unlisted(ctx)
	if err != nil {
		j.OnError(err)
	}
	for _, name := range names {
		j.OnError(fmt.Errorf("%q is left out: it is a link, or not a room's file", name))
	}
}

// revocations reports the outcome of copying the revocations.
func (j *Job) revocations(result Result, transfer func() (int, error)) {
	n, err := transfer()
	if err != nil {
		j.OnError(fmt.Errorf("revocations are left out: %w", err))
		return
	}
	j.Revocations(n, result)
}

// maxConcurrentRooms is how many rooms are transferred concurrently.
const maxConcurrentRooms = 4

// run calls do for every room. A failed room does not stop the others, and one with no result is not
// reported. An error explains why some rooms were not attempted.
func (j *Job) run(ctx context.Context, ids iter.Seq2[string, error], do func(ctx context.Context, id string) (Result, error)) error {
	j.reported = map[string]Result{}
	g, working := errgroup.WithContext(ctx)
	g.SetLimit(maxConcurrentRooms)
	for id, err := range ids {
		if err != nil || working.Err() != nil {
			g.Go(func() error { return err })
			break
		}
		g.Go(func() error {
			result, err := do(working, id)
			if err == nil && result == "" {
				return nil
			}
			if err != nil && (working.Err() != nil || j.IsFatal(err)) {
				return err
			}
			if err != nil {
				result = Failed
			}
			j.reportMu.Lock()
			defer j.reportMu.Unlock()
			j.reported[id] = result
			j.Each(id, result, err)
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return context.Cause(ctx)
}
