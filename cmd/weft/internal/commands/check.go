package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	client "github.com/weftsync/weft/cmd/weft/internal/api"
	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/room"
)

func (p program) check() cli.Command {
	var (
		r              remote
		repair, dryRun bool
		prefix         string
	)
	byPrefix := prefixFlag(&prefix, "only the rooms whose ids begin with this")
	table := settings.Table{{Settings: []*settings.Setting{
		byPrefix,
		{Name: "repair", FlagOnly: true, Kind: settings.Switch(&repair), Default: "false", Usage: "repair each room in one change, which connected clients receive and which can be reverted"},
		{Name: "dry-run", FlagOnly: true, Kind: settings.Switch(&dryRun), Default: "false", Usage: "with --repair, change nothing, and list what would be repaired"},
		jsonSwitch(&r.asJSON, "print the rooms that break the rules, were repaired or have failed as JSON"),
	}}, r.group()}
	return cli.Command{Name: "check", Args: "[ROOM…]", Usage: "find or repair violations of the server's rules in stored rooms; checks all rooms by default", Table: table, InFile: inServerFile(), Locate: p.locate(&r.target), Run: func(ctx context.Context, from settings.Sources) error {
		ids, problems := table.Read(from)
		if err := cmp.Or(cmp.Or(problems...), checkPrefix(byPrefix, ids)); err != nil {
			return err
		}
		if slices.Contains(ids, "") {
			return settings.UsageError("ROOM is empty")
		}
		if mode, err := r.RulesMode(ctx); err != nil {
			return p.withProblem(&r, err)
		} else if mode == client.NoRules {
			return errors.New("the server has no rules, so nothing was checked: start it with --rules-file")
		}
		c := &checkRun{p: p, server: &r, repairs: repair && !dryRun, named: len(ids) > 0, progress: newProgress(p.Stderr), Rooms: []checkedRoom{}}
		return c.end(c.run(ctx, ids, prefix), repair && dryRun)
	}}
}

// checkRun is one run of weft check. Its exported fields are the JSON output.
type checkRun struct {
	p       program
	server  *remote
	repairs bool
	named   bool // the rooms were named, so one that is missing is a failure

	mu       sync.Mutex
	progress *progress
	seen     int // including deleted rooms
	Checked  int `json:"checked"`
	Broken   int `json:"broken"`
	Repaired int `json:"repaired"`
	Failed   int `json:"failed"`

	Rooms []checkedRoom `json:"rooms"`
}

type checkedRoom struct {
	Room string `json:"room"`
	client.Checked
	Error string `json:"error,omitempty"`
}

// maxConcurrentChecks is how many rooms are checked concurrently.
const maxConcurrentChecks = 4

// run checks the rooms, or all with the prefix if there are none. An error explains why some were not attempted.
func (c *checkRun) run(ctx context.Context, ids []string, prefix string) error {
	for o, more := (room.ListOptions{Prefix: prefix}), !c.named; more; {
		listing, hasMore, err := c.server.ExportIDs(ctx, o)
		if err != nil {
			return err
		}
		ids, more = append(ids, listing...), hasMore && len(listing) > 0
		if more {
			o.After = listing[len(listing)-1]
		}
		c.progress.update("listing rooms: %d", len(ids))
	}
	if len(ids) == 0 {
		c.progress.clear()
		c.p.noteUnmatched("check", prefix, true)
	}
	g, working := errgroup.WithContext(ctx)
	g.SetLimit(maxConcurrentChecks)
	for _, id := range ids {
		if working.Err() != nil {
			break
		}
		g.Go(func() error {
			done, err := c.server.Check(ctx, id, c.repairs) // not the cancelable context: a repair that has begun must be reported
			if err != nil && (ctx.Err() != nil || isFatal(err)) {
				return err
			}
			undo := ""
			if done.Repairs.Repairs != nil && !c.server.asJSON {
				undo = howToUndo(ctx, c.server, id, "repair", apiv1.Restored{Timestamp: done.Timestamp})
				if strings.HasPrefix(undo, "To undo") {
					undo += "That needs mode: report in the rules, or what it brings back is repaired again.\n"
				}
			}
			c.mu.Lock()
			defer c.mu.Unlock()
			c.note(checkedRoom{Room: id, Checked: done}, undo, err)
			c.seen++
			c.progress.update("%d of %d; %s", c.seen, len(ids), c.summary())
			return nil
		})
	}
	return cmp.Or(g.Wait(), context.Cause(ctx))
}

// note counts and prints the outcome for one room.
func (c *checkRun) note(one checkedRoom, undo string, err error) {
	repairs := one.List()
	switch {
	case errors.Is(err, room.ErrNoRoom) && !c.named: // the list has deleted rooms too
		return
	case err != nil:
		c.Failed++
		one.Error = shorttext.OneLine(err)
		c.progress.clear()
		fmt.Fprintf(c.p.Stderr, "weft: room %q: %s\n", shorttext.Truncate(one.Room, shorttext.MaxError), one.Error)
	case len(one.Violations)+len(repairs.Items) == 0:
		c.Checked++
		return
	default:
		c.Checked++
		c.Broken += min(1, len(one.Violations))
		c.Repaired += min(1, len(repairs.Items))
	}
	if c.server.asJSON {
		c.Rooms = append(c.Rooms, one)
		return
	}
	c.progress.clear()
	fmt.Fprint(c.p.Stdout, repairLines(one.Room, repairs, false), undo,
		violationLines("room "+printable(one.Room)+": ", rules.List{Items: one.Violations, More: one.MoreViolations}))
}

func (c *checkRun) summary() string {
	text := fmt.Sprintf("rooms: %d checked, %d against the rules", c.Checked, c.Broken)
	if c.repairs {
		text += fmt.Sprintf(", %d repaired", c.Repaired)
	}
	if c.Failed > 0 {
		text += fmt.Sprintf(", %d failed", c.Failed)
	}
	return text
}

// end prints the final report. It returns an error unless all rooms are known to obey the rules.
func (c *checkRun) end(err error, dryRun bool) error {
	c.progress.clear()
	text := c.summary()
	switch {
	case dryRun:
		text = "nothing was changed; " + text + fmt.Sprintf(", %d would be repaired", c.Broken)
	case c.Broken > 0 && !c.repairs:
		text += "; add --repair to repair them"
	}
	if c.server.asJSON {
		slices.SortFunc(c.Rooms, func(a, b checkedRoom) int { return strings.Compare(a.Room, b.Room) })
		err = cmp.Or(err, c.p.writeJSON(c))
	} else {
		fmt.Fprintln(c.p.Stdout, text)
	}
	if err != nil {
		return fmt.Errorf("not all rooms were checked: %w", err)
	}
	if c.Broken+c.Failed > 0 {
		return cli.ErrReported
	}
	return nil
}

// maxViolationsShown is how many violations of a room are printed without --json.
const maxViolationsShown = 20

// violationLines returns a line for each violation, which begins with prefix.
func violationLines(prefix string, l rules.List) string {
	var out strings.Builder
	shown := l.Items[:min(len(l.Items), maxViolationsShown)]
	for _, v := range shown {
		v.Example = nil // the output shows no example, since a repair may have used another value
		out.WriteString(prefix + cli.Escape(v.String(), false) + "\n")
	}
	if others := len(l.Items) - len(shown) + l.More; others > 0 {
		fmt.Fprintf(&out, "%sand %d more; --json lists up to %d\n", prefix, others, rules.MaxListed)
	}
	return out.String()
}

// repairLines lists what was repaired in a room, or would be.
func repairLines(id string, l rules.List, dryRun bool) string {
	if dryRun {
		return violationLines("room "+printable(id)+": would be repaired: ", l)
	}
	return violationLines("room "+printable(id)+": repaired: ", l)
}

// listOf returns the repairs in a response.
func listOf(r apiv1.Repairs) (l rules.List) {
	if r.Repaired != nil {
		for _, v := range *r.Repaired {
			l.Items = append(l.Items, rules.Violation{Key: v.Key, Field: v.Field, Rule: v.Rule, Problem: v.Problem})
		}
	}
	l.More = r.MoreRepairs
	return l
}
