package commands

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	client "github.com/weftsync/weft/cmd/weft/internal/api"
	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
)

func (p program) webhooksList() cli.Command {
	var r remote
	return p.remote("webhooks list", "", "list the webhook endpoints and their status", nil, &r, func(ctx context.Context, _ []string) error {
		return printAll(ctx, p, &r, "/webhooks", url.Values{}, []string{"ENDPOINT", "STATE", "WAITING", "FAILED", "EVENTS", "ROOMS"}, func(e struct {
			ID              string
			Events, Rooms   []string
			Off             bool
			Waiting, Failed int
		}) []cell {
			state := cell{text: "on", color: green}
			if e.Off {
				state = cell{text: "off", color: red}
			}
			return []cell{{text: printable(e.ID)}, state, number(e.Waiting), number(e.Failed), {text: orAll(e.Events)}, {text: orAll(e.Rooms)}}
		})
	})
}

func orAll(names []string) string {
	if len(names) == 0 {
		return "all"
	}
	return strings.Join(names, ",")
}

// ofEndpoint returns the flag that selects an endpoint by id.
func ofEndpoint(to *string) *settings.Setting {
	return &settings.Setting{Name: "endpoint", FlagOnly: true, Kind: settings.Text(to, "ID"), Usage: "only this endpoint, by its id in weft webhooks list"}
}

func (p program) webhooksFailed() cli.Command {
	var (
		r        remote
		endpoint string
	)
	return p.remote("webhooks failed", "", "list events whose delivery failed and is no longer retried", []*settings.Setting{ofEndpoint(&endpoint)}, &r, func(ctx context.Context, _ []string) error {
		return printAll(ctx, p, &r, "/webhooks/failed", queryOf("endpoint", endpoint), []string{"EVENT", "ENDPOINT", "TYPE", "ROOM", "CREATED", "ATTEMPTS", "ERROR"}, func(f struct {
			ID, Endpoint, Type, Room, Error string
			Time                            time.Time
			Tries                           int
		}) []cell {
			return []cell{{text: printable(f.ID)}, {text: printable(f.Endpoint)}, {text: f.Type}, {text: printable(f.Room)}, {text: ago(&f.Time)}, number(f.Tries), {text: printable(f.Error)}}
		})
	})
}

func (p program) webhooksReplay() cli.Command {
	var (
		r     remote
		which struct {
			Endpoint string `json:"endpoint,omitempty"`
			ID       string `json:"id,omitempty"`
		}
	)
	own := []*settings.Setting{ofEndpoint(&which.Endpoint), {Name: "id", FlagOnly: true, Kind: settings.Text(&which.ID, "ID"), Usage: "only this event"}}
	return p.remote("webhooks replay", "", "retry failed events: all of them, unless flags select some", own, &r, func(ctx context.Context, _ []string) error {
		body, err := json.Marshal(which)
		if err != nil {
			return err
		}
		var answer struct{ Replayed int }
		if printed, err := p.call(ctx, &r, client.Request{Method: http.MethodPost, Path: "/webhooks/replay", Body: body}, &answer); err != nil || printed {
			return err
		}
		_, err = fmt.Fprintf(p.Stdout, "events queued for retry: %d\n", answer.Replayed)
		return err
	})
}

func (p program) webhooksTest() cli.Command {
	var r remote
	return p.remote("webhooks test", "ENDPOINT", "send a webhook.test event to an endpoint", nil, &r, func(ctx context.Context, args []string) error {
		body, err := json.Marshal(map[string]string{"endpoint": args[0]})
		if err != nil {
			return err
		}
		if printed, err := p.call(ctx, &r, client.Request{Method: http.MethodPost, Path: "/webhooks/test", Body: body}, nil); err != nil || printed {
			return err
		}
		_, err = fmt.Fprintf(p.Stdout, "endpoint %s accepted the event\n", printable(args[0]))
		return err
	})
}
