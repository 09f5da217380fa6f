package commands

import (
	"cmp"
	"context"

	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/internal/wire/apiv1"
)

func (p program) usage() cli.Command {
	var (
		r      remote
		prefix string
	)
	byPrefix := prefixFlag(&prefix, "only the rooms whose ids begin with this, such as acme/. It must not end in a letter or digit")
	return p.remote("usage", "", "count rooms, sessions and stored bytes", []*settings.Setting{byPrefix}, &r, func(ctx context.Context, _ []string) error {
		if err := cmp.Or(checkPrefix(byPrefix, nil), checkCustomer(prefix)); err != nil {
			return err
		}
		request := get("/usage")
		request.Query = queryOf("prefix", prefix)
		var u apiv1.Usage
		stop := newProgress(p.Stderr).wait("counting")
		text, err := r.JSON(ctx, request, &u)
		if stop(); err != nil {
			return err
		}
		if u == (apiv1.Usage{}) {
			p.noteUnmatched("count", prefix, true)
		}
		if r.asJSON {
			return p.writeBody(text)
		}
		return p.style(p.Stdout).table(p.Stdout, nil, [][]cell{
			{{text: "rooms"}, number(u.Rooms)},
			{{text: "sessions"}, number(u.Sessions)},
			{{text: "documents"}, size(int(u.DocumentBytes))},
			{{text: "files"}, size(int(u.FileBytes))},
			{{text: "history"}, size(int(u.HistoryBytes))},
		})
	})
}
