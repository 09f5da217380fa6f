package commands

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"

	client "github.com/weftsync/weft/cmd/weft/internal/api"
	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
)

// deletion is one run of weft delete.
type deletion struct {
	p          program
	server     remote
	prefix     string
	erase, yes bool
}

func (p program) delete() cli.Command {
	d := &deletion{p: p}
	user := d.server.onBehalfOf()
	byPrefix := prefixFlag(&d.prefix, "instead of ROOM: all rooms whose ids begin with this, such as acme/. It must not end in a letter or digit")
	table := settings.Table{{Settings: []*settings.Setting{
		{Name: "erase", FlagOnly: true, Kind: settings.Switch(&d.erase), Default: "false",
			Usage: "also remove the room's content and history from Redis and the archive, for good; it works on a deleted room too"},
		byPrefix,
		{Name: "yes", FlagOnly: true, Kind: settings.Switch(&d.yes), Default: "false", Usage: "with --prefix, do not ask first"},
		user,
		jsonSwitch(&d.server.asJSON, "print the API's response; with --prefix, the counts and the failures"),
	}}, d.server.group()}
	const usage = "delete a room, or all rooms with a prefix, and disconnect their clients"
	return cli.Command{Name: "delete", Args: "[ROOM]", Usage: usage, Table: table, InFile: inServerFile(), Locate: p.locate(&d.server.target), Run: func(ctx context.Context, from settings.Sources) error {
		ids, problems := table.Read(from)
		if err := cmp.Or(cmp.Or(problems...), checkPrefix(byPrefix, ids), checkCustomer(d.prefix), rejectEmptyFlags([]*settings.Setting{user})); err != nil {
			return err
		}
		if d.prefix != "" {
			return p.withProblem(&d.server, d.byPrefix(ctx))
		}
		if len(ids) == 0 {
			return settings.UsageError("usage: weft delete ROOM, or weft delete --prefix TEXT")
		}
		if err := checkArgs("delete", "ROOM", ids); err != nil {
			return err
		}
		if printed, err := p.call(ctx, &d.server, d.request(ids[0]), nil); err != nil || printed {
			return p.withProblem(&d.server, err)
		}
		_, err := fmt.Fprintf(p.Stdout, "room %s is %sd\n", printable(ids[0]), d.verb())
		return err
	}}
}

func (d *deletion) verb() string {
	if d.erase {
		return "erase"
	}
	return "delete"
}

func (d *deletion) request(id string) client.Request {
	r := client.Request{Method: http.MethodDelete, Path: client.Path("rooms", id)}
	if d.erase {
		r.Query, r.Retry = url.Values{"erase": {"true"}}, true
	}
	return r
}
