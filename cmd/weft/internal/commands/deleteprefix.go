package commands

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	client "github.com/weftsync/weft/cmd/weft/internal/api"
	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/room"
)

// Many deletions run at once, because an erasure in a cluster mostly waits: for Redis's log to be trimmed, and for the archive.
// But each brings its room into memory and into Redis, so their documents are bounded too.
const maxConcurrentDeletions, maxDeletingBytes = 64, 8 << 20

// deleted is the outcome of a deletion by prefix, and its JSON output.
type deleted struct {
	Rooms  int          `json:"rooms"` // that are now deleted or erased
	Failed []failedRoom `json:"failed"`
}

type failedRoom struct {
	Room  string `json:"room"`
	Error string `json:"error"`
}

func (d *deletion) byPrefix(ctx context.Context) error {
	sizes, err := d.list(ctx)
	if err != nil {
		return fmt.Errorf("nothing was %sd, since the rooms cannot be listed: %w", d.verb(), err)
	}
	if len(sizes) == 0 {
		d.p.noteUnmatched(d.verb(), d.prefix, true)
		if !d.erase {
			fmt.Fprintln(d.p.Stderr, "weft: that leaves out deleted rooms and rooms that have only files, which --erase takes too")
		}
	} else if err := d.confirm(ctx, len(sizes)); err != nil {
		return err
	}
	done, err := d.deleteAll(ctx, sizes)
	if d.server.asJSON {
		err = cmp.Or(err, d.p.writeJSON(done))
	} else {
		fmt.Fprintln(d.p.Stdout, d.summary(done))
	}
	switch {
	case err != nil:
		return fmt.Errorf("not all rooms were %sd, so run the command again: %w", d.verb(), err)
	case len(done.Failed) > 0:
		fmt.Fprintln(d.p.Stderr, "weft: run the command again for the rooms that failed")
		return cli.ErrReported
	}
	return nil
}

// list returns the rooms to take, with the sizes of their documents. An erasure also takes those that have only files and
// those that are deleted. That includes erased rooms, since an earlier run may have been interrupted.
func (d *deletion) list(ctx context.Context) (sizes map[string]int, err error) {
	defer newProgress(d.p.Stderr).wait("listing rooms")()
	sizes = map[string]int{}
	query := queryOf("prefix", d.prefix)
	if d.erase {
		query.Set("deleted", "true")
		ids, err := d.server.RoomsWithFiles(ctx, d.prefix)
		if err != nil {
			return nil, err
		}
		for _, id := range ids {
			sizes[id] = 0
		}
	}
	rooms, err := listAll[room.Info](ctx, &d.server, "/rooms", query, 0)
	for _, r := range rooms.Items {
		sizes[r.ID] = r.Bytes
	}
	return sizes, err
}

// confirm says how many rooms will be taken, and returns an error unless the user agrees.
func (d *deletion) confirm(ctx context.Context, count int) error {
	rooms := fmt.Sprintf("%d rooms whose ids begin", count)
	if count == 1 {
		rooms = "1 room whose id begins"
	}
	forGood := ""
	if d.erase {
		forGood = ", deleted ones included, with all files and history. That cannot be undone"
	}
	fmt.Fprintf(d.p.Stderr, "This will %s %s with %q%s.\n", d.verb(), rooms, d.prefix, forGood)
	if d.yes {
		return nil
	}
	fmt.Fprint(d.p.Stderr, "Continue? [y/N] ")
	answer := make(chan string, 1)
	go func() { // a read of the terminal cannot be interrupted, so this may last until the process exits
		line, _ := bufio.NewReader(os.Stdin).ReadString('\n')
		answer <- line
	}()
	var line string
	select {
	case <-ctx.Done():
	case line = <-answer:
	}
	if !strings.HasSuffix(line, "\n") { // after an interrupt, or at the end of the input
		fmt.Fprintln(d.p.Stderr)
	}
	if word := strings.ToLower(strings.TrimSpace(line)); word == "y" || word == "yes" {
		return nil
	}
	return fmt.Errorf("nothing was %sd: answer yes, or add --yes", d.verb())
}

// deleteAll goes on after a room that fails. An error explains why some rooms were not tried.
func (d *deletion) deleteAll(ctx context.Context, sizes map[string]int) (deleted, error) {
	var mu sync.Mutex
	done := deleted{Failed: []failedRoom{}}
	progress := newProgress(d.p.Stderr)
	defer progress.clear()
	g, working := errgroup.WithContext(ctx)
	deleting := semaphore.NewWeighted(maxDeletingBytes)
	for _, id := range slices.Sorted(maps.Keys(sizes)) {
		weight := int64(min(max(sizes[id], maxDeletingBytes/maxConcurrentDeletions), maxDeletingBytes))
		if deleting.Acquire(working, weight) != nil {
			break
		}
		g.Go(func() error {
			defer deleting.Release(weight)
			request := d.request(id)
			request.Retry = true
			_, err := d.server.JSON(ctx, request, nil)
			if client.StatusOf(err) == http.StatusNotFound {
				err = nil // by an earlier attempt, or by someone else
			}
			if err != nil && (ctx.Err() != nil || isFatal(err)) {
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				done.Rooms++
			} else {
				done.Failed = append(done.Failed, failedRoom{id, shorttext.OneLine(err)})
				progress.clear()
				fmt.Fprintf(d.p.Stderr, "weft: room %s: %s\n", printable(id), shorttext.OneLine(err))
			}
			progress.update("%s, of %d", d.summary(done), len(sizes))
			return nil
		})
	}
	err := cmp.Or(g.Wait(), context.Cause(ctx))
	slices.SortFunc(done.Failed, func(a, b failedRoom) int { return strings.Compare(a.Room, b.Room) })
	return done, err
}

func (d *deletion) summary(done deleted) string {
	text := fmt.Sprintf("rooms: %d %sd", done.Rooms, d.verb())
	if len(done.Failed) > 0 {
		text += fmt.Sprintf(", %d failed", len(done.Failed))
	}
	return text
}
