package commands

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"time"

	client "github.com/weftsync/weft/cmd/weft/internal/api"
	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/observe/trace"
)

func (p program) nodes() cli.Command {
	var r remote
	return p.remote("nodes", "", "list the nodes that serve rooms", nil, &r, func(ctx context.Context, _ []string) error {
		return printAll(ctx, p, &r, "/nodes", url.Values{}, []string{"NODE", "STATE", "SOCKETS", "ROOMS", "PARTITIONS", "STARTED", "VERSION"}, func(n driver.NodeInfo) []cell {
			color := yellow
			if n.State == driver.NodeActive {
				color = green
			}
			return []cell{{text: printable(n.Name)}, {text: string(n.State), color: color}, number(n.Sockets), number(n.Rooms), number(n.Partitions), {text: ago(&n.StartedAt)}, {text: n.Version}}
		})
	})
}

// running prints the settings of a running server. Its name, "config", is also the first word of
// other commands.
func (p program) running() cli.Command {
	var r remote
	return p.remote("config", "", "print a running server's settings; weft config check and weft config print work without a server", nil, &r, func(ctx context.Context, _ []string) error {
		var all map[string]struct{ Value, Source string }
		if printed, err := p.call(ctx, &r, get("/config"), &all); err != nil || printed {
			return err
		}
		rows := [][]cell{}
		for _, name := range slices.Sorted(maps.Keys(all)) {
			rows = append(rows, []cell{{text: name}, {text: printable(all[name].Value)}, {text: all[name].Source}})
		}
		return p.style(p.Stdout).table(p.Stdout, []string{"SETTING", "VALUE", "SOURCE"}, rows)
	})
}

// setNodeState returns a command that changes a node's state.
func (p program) setNodeState(verb, usage string) cli.Command {
	var r remote
	return p.remote(verb, "NODE", usage, nil, &r, func(ctx context.Context, args []string) error {
		var n driver.NodeInfo
		if printed, err := p.call(ctx, &r, client.Request{Method: http.MethodPost, Path: client.Path("nodes", args[0], verb)}, &n); err != nil || printed {
			return err
		}
		_, err := fmt.Fprintf(p.Stdout, "node %s is %s\n", printable(n.Name), n.State)
		return err
	})
}

// events prints past events and follows new ones until interrupted.
func (p program) events() cli.Command {
	var r remote
	return p.remote("events", "", "print the nodes' notable events of the last day, then follow new ones", nil, &r, func(ctx context.Context, _ []string) error {
		return p.follow(ctx, &r, "/events", func(data []byte) string {
			var e struct {
				Time                           time.Time
				Node, Kind, Cause, Subject     string
				Description, Author, Component string
				Count                          int
				Partitions                     []int
				Seconds                        float64
			}
			if json.Unmarshal(data, &e) != nil {
				return printable(string(data))
			}
			line := fmt.Sprintf("%s  %s  %-9s  %s", e.Time.Local().Format(time.DateTime), padded(printable(e.Node), 10), e.Kind, printable(cmp.Or(e.Description, e.Cause)))
			if e.Subject != "" {
				if e.Kind == "rule" {
					line += " in room"
				}
				line += " " + printable(e.Subject)
			}
			if e.Author != "" {
				line += ", by " + printable(e.Author)
			}
			if e.Component != "" {
				line += ", component " + printable(e.Component)
			}
			if n := len(e.Partitions); n > 0 {
				line += fmt.Sprintf(", partitions: %d", n)
			}
			if e.Count > 1 {
				line += fmt.Sprintf(", %d times", e.Count)
			}
			if e.Seconds > 0 {
				line += fmt.Sprintf(", in %.3g s", e.Seconds)
			}
			return line
		})
	})
}

// trace prints a room's frames live until interrupted.
func (p program) trace() cli.Command {
	var r remote
	return p.remote("trace", "ROOM", "print the frames that pass through a room, without their content", nil, &r, func(ctx context.Context, args []string) error {
		return p.follow(ctx, &r, "/trace?"+url.Values{"room": args}.Encode(), func(data []byte) string {
			var f trace.Frame
			if json.Unmarshal(data, &f) != nil {
				return printable(string(data))
			}
			line := fmt.Sprintf("%s  %s  %-3s  %s  %6d B  %s", f.Time.Local().Format("15:04:05.000"), padded(printable(f.Node), 10), f.Way, padded(printable(f.Kind), 12), f.Size, printable(f.Session))
			if f.LeftOut > 0 {
				line += fmt.Sprintf(", %d earlier frames omitted", f.LeftOut)
			}
			return line
		})
	})
}
