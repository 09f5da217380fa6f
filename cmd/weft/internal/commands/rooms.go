package commands

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"time"

	client "github.com/weftsync/weft/cmd/weft/internal/api"
	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/room"
)

func (p program) rooms() cli.Command {
	var (
		r             remote
		prefix, after string
		limit         int
		deleted       bool
	)
	own := []*settings.Setting{
		prefixFlag(&prefix, "only the rooms whose ids begin with this"),
		{Name: "deleted", FlagOnly: true, Kind: settings.Switch(&deleted), Default: "false", Usage: "also list the rooms that were deleted or erased"},
		{Name: "after", FlagOnly: true, Kind: settings.Text(&after, "ID"), Usage: "only rooms after this one"},
		{Name: "limit", FlagOnly: true, Kind: settings.Count(&limit, 0), Default: "0", Usage: "maximum number to list; 0 for all"},
	}
	return p.remote("rooms", "", "list rooms", own, &r, func(ctx context.Context, _ []string) error {
		query := queryOf("prefix", prefix, "after", after)
		if deleted {
			query.Set("deleted", "true")
		}
		stop := newProgress(p.Stderr).wait("listing rooms")
		rooms, err := listAll[json.RawMessage](ctx, &r, "/rooms", query, limit)
		if stop(); err != nil {
			return err
		}
		return printList(p, &r, rooms, []string{"ROOM", "SESSIONS", "KEYS", "BYTES", "CHANGED", "OWNER"}, func(i room.Info) []cell {
			if i.Damaged {
				return []cell{{text: printable(i.ID)}, {}, {}, {}, {text: "damaged: see docs/recovery.md"}, {text: i.Owner}}
			}
			if i.Deleted {
				return []cell{{text: printable(i.ID)}, {right: true}, {right: true}, {right: true}, {text: "deleted"}, {text: i.Owner}}
			}
			return []cell{{text: printable(i.ID)}, number(i.Sessions), number(i.Keys), size(i.Bytes), {text: ago(i.LastChange)}, {text: i.Owner}}
		})
	})
}

func (p program) room() cli.Command {
	var r remote
	return p.remote("room", "ROOM", "show the details of a room", nil, &r, func(ctx context.Context, args []string) error {
		var i room.Info
		if printed, err := p.call(ctx, &r, get(client.Path("rooms", args[0])), &i); err != nil || printed {
			return err
		}
		changed := ago(i.LastChange)
		if i.LastChange != nil {
			changed += ", " + i.LastChange.Format(time.RFC3339)
		}
		return p.style(p.Stdout).table(p.Stdout, nil, [][]cell{
			{{text: "room"}, {text: printable(i.ID)}},
			{{text: "timestamp"}, {text: fmt.Sprint(i.Timestamp)}},
			{{text: "keys"}, {text: number(i.Keys).text}},
			{{text: "bytes"}, {text: size(i.Bytes).text}},
			{{text: "sessions"}, {text: number(i.Sessions).text}},
			{{text: "changed"}, {text: changed}},
			{{text: "owner"}, {text: i.Owner}},
		})
	})
}

// session is a session as the API returns it.
type session struct {
	ID          string          `json:"id"`
	ClientID    string          `json:"clientId"`
	Subject     *string         `json:"subject"`
	Permissions string          `json:"permissions"`
	Role        string          `json:"role"`
	Metadata    json.RawMessage `json:"metadata"`
	Node        string          `json:"node"`
	ConnectedAt *time.Time      `json:"connectedAt"`
	Warning     string          `json:"warning,omitempty"`
}

func (p program) sessions() cli.Command {
	var r remote
	return p.remote("sessions", "ROOM", "list the sessions in a room", nil, &r, func(ctx context.Context, args []string) error {
		return printAll(ctx, p, &r, client.Path("rooms", args[0], "sessions"), url.Values{}, []string{"CLIENT", "PERMISSIONS", "CONNECTED", "NODE", "SUBJECT", "ROLE", "METADATA"}, func(s session) []cell {
			metadata := string(s.Metadata)
			if metadata == "null" {
				metadata = ""
			}
			role := printable(s.Role)
			if s.Warning != "" {
				role += " (not in the rules)"
			}
			return []cell{
				{text: printable(s.ClientID)}, {text: s.Permissions}, {text: ago(s.ConnectedAt)}, {text: s.Node},
				{text: printable(*cmp.Or(s.Subject, new("")))}, {text: role}, {text: shorttext.Truncate(metadata, 200)},
			}
		})
	})
}

func (p program) kick() cli.Command {
	var (
		r      remote
		ban    time.Duration
		reason string
	)
	own := []*settings.Setting{
		{Name: "ban", FlagOnly: true, Kind: settings.Duration(&ban, 0), Default: "0s", Usage: "how long to ban the client, on all nodes; by default it can reconnect immediately. To ban a person, use weft ban"},
		{Name: "reason", FlagOnly: true, Kind: settings.Text(&reason, "TEXT"), Usage: "reason sent to the client"},
	}
	return p.remote("kick", "ROOM CLIENT", "disconnect all of a client's sessions from a room", own, &r, func(ctx context.Context, args []string) error {
		path := client.Path("rooms", args[0], "sessions")
		all, err := listAll[session](ctx, &r, path, url.Values{}, 0)
		if err != nil {
			return err
		}
		query := queryOf("reason", reason)
		if ban > 0 {
			query.Set("ban", ban.String())
		}
		gone := listing[session]{Items: []session{}}
		for _, s := range all.Items {
			if s.ClientID != args[1] {
				continue
			}
			_, err := r.JSON(ctx, client.Request{Method: http.MethodDelete, Path: path + client.Path(s.ID), Query: query}, nil)
			if err != nil && !(client.StatusOf(err) == http.StatusNotFound && len(gone.Items) > 0) { // the ban already closed this session
				return err
			}
			gone.Items = append(gone.Items, s)
		}
		if len(gone.Items) == 0 {
			return fmt.Errorf("client %s is not in room %s: see weft sessions", printable(args[1]), printable(args[0]))
		}
		if r.asJSON {
			return p.writeJSON(gone)
		}
		until := "it can reconnect immediately"
		if ban > 0 {
			until = "it is banned for " + shorttext.Duration(ban)
		}
		_, err = fmt.Fprintf(p.Stdout, "client %s was removed from room %s; %s\n", printable(args[1]), printable(args[0]), until)
		return err
	})
}

func (p program) patch() cli.Command {
	var (
		r    remote
		file string
	)
	own := []*settings.Setting{
		{Name: "file", FlagOnly: true, Kind: settings.Text(&file, "FILE"), Usage: `what to change: {"documentPatches":[…]}, a list of patches from key to fields, or a JSON Patch; - for standard input`},
		r.onBehalfOf(),
	}
	return p.remote("patch", "ROOM", "change a room's document and broadcast the change to its clients", own, &r, func(ctx context.Context, args []string) error {
		if err := rejectEmptyFlags(own); err != nil {
			return err
		}
		text, err := readInput(file)
		if err != nil {
			return err
		}
		body, kind := patchBody(text)
		var answer struct {
			Ignored []struct {
				Key     string `json:"key"`
				Problem string `json:"problem"`
			} `json:"ignored"`
			Timestamp int64 `json:"timestamp"`
		}
		if printed, err := p.call(ctx, &r, client.Request{
			Method: http.MethodPatch, Path: client.Path("rooms", args[0], "document"), Body: body,
			Header: http.Header{"Content-Type": {kind}, "Idempotency-Key": {client.NewKey()}}, Retry: true,
		}, &answer); err != nil || printed {
			return err
		}
		for _, entry := range answer.Ignored {
			fmt.Fprintf(p.Stderr, "weft: %s was ignored: %s\n", printable(entry.Key), entry.Problem)
		}
		_, err = fmt.Fprintf(p.Stdout, "room %s is at timestamp %d\n", printable(args[0]), answer.Timestamp)
		return err
	})
}

// patchBody detects the format of a change and converts it to a request body for the API. The
// server validates it.
func patchBody(text []byte) (body []byte, contentType string) {
	var steps []struct{ Op, Path *string }
	text = bytes.TrimSpace(text)
	switch {
	case !bytes.HasPrefix(text, []byte("[")):
		return text, "application/json"
	case json.Unmarshal(text, &steps) == nil && len(steps) > 0 && steps[0].Op != nil && steps[0].Path != nil:
		return text, "application/json-patch+json"
	}
	return append(append([]byte(`{"documentPatches":`), text...), '}'), "application/json"
}
