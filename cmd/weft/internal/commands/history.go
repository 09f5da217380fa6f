package commands

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	client "github.com/weftsync/weft/cmd/weft/internal/api"
	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/internal/text/usertext"
	"github.com/weftsync/weft/internal/wire/apiv1"
)

func (p program) history() cli.Command {
	var (
		r                           remote
		since, until                moment
		subject, author, key, after string
		limit                       int
	)
	own := []*settings.Setting{
		since.setting("since", "only changes from this moment on: "+momentForms),
		until.setting("until", "only changes up to this moment"),
		{Name: "subject", FlagOnly: true, Kind: utf8Text(&subject, "SUBJECT"), Usage: "only changes by this token subject or API key, or on behalf of this subject"},
		{Name: "client", FlagOnly: true, Kind: utf8Text(&author, "CLIENT"), Usage: "only changes by this client"},
		{Name: "key", FlagOnly: true, Kind: utf8Text(&key, "KEY"), Usage: "only items that touched this component, or the shape with this id"},
		{Name: "after", FlagOnly: true, Kind: settings.Text(&after, "PLACE"), Usage: "continue a list from the position printed at its end"},
		{Name: "limit", FlagOnly: true, Kind: settings.Count(&limit, 0), Default: "50", Usage: "maximum number to list; 0 for all"},
	}
	return p.remote("history", "ROOM", "list who changed what in a room, newest first", own, &r, func(ctx context.Context, args []string) error {
		since.widenToItem(ctx, &r, args[0], queryOf("subject", subject, "clientId", author))
		p.printParsedMoments(r.asJSON, since, until)
		query := queryOf("from", since.String(), "to", until.String(), "subject", subject, "clientId", author, "key", key, "after", after)
		all, err := listHistory(ctx, &r, args[0], query, limit)
		if err != nil {
			return err
		}
		if r.asJSON {
			return p.writeJSON(all)
		}
		if all.Unmatched != nil {
			_, err := fmt.Fprint(p.Stdout, unmatchedLines(all.Unmatched, "in that part of the history"))
			return err
		}
		head := []string{"WHEN", "FROM", "TO", "KIND", "SUBJECT", "CLIENT", "SHAPES", "CREATED", "CHANGED", "DELETED"}
		return printList(p, &r, all.listing, head, func(i apiv1.HistoryItem) []cell {
			subject := "-"
			if i.Subject != nil {
				subject = printable(*i.Subject)
			}
			if i.OnBehalfOf != nil {
				subject = printable(*i.OnBehalfOf) + " via " + subject
			}
			return []cell{
				{text: shownTime(i.EndedAt)}, timestamp(i.From), timestamp(i.To), {text: i.Kind}, {text: subject}, {text: printable(cmp.Or(i.ClientID, "-"))},
				shapes(i.Entities), number(i.Created), number(i.Changed), number(i.Deleted),
			}
		})
	})
}

// historyListing holds one or more parts of a room's history.
type historyListing struct {
	listing[json.RawMessage]
	Oldest json.RawMessage `json:"oldest"`
	Latest json.RawMessage `json:"latest"`

	Unmatched []apiv1.Unmatched `json:"unmatched,omitempty"`
}

// shapes shows how many entities were created, changed and deleted.
func shapes(n apiv1.Entities) cell {
	shown := cell{text: fmt.Sprintf("+%d ~%d -%d", n.Created, n.Changed, n.Deleted)}
	if n.Deleted > n.Created {
		shown.color = red
	}
	return shown
}

// widenToItem moves the beginning of a span to the first change of an item, if it was typed as the list
// shows that item's time, which is that of its last change. query selects the items.
func (m *moment) widenToItem(ctx context.Context, r *remote, id string, query url.Values) {
	if m.precision == 0 || m.precision > time.Second {
		return
	}
	query.Set("to", moment{typed: m.typed, time: m.time, precision: m.precision}.String())
	all, err := listHistory(ctx, r, id, query, 1)
	var item apiv1.HistoryItem
	if err == nil && len(all.Items) > 0 && json.Unmarshal(all.Items[0], &item) == nil && !item.EndedAt.Before(*m.time) { // the command reports an error itself
		m.time, m.timestamp = nil, item.From
	}
}

// listHistory is like [listAll]. A short or empty page need not be the last.
func listHistory(ctx context.Context, r *remote, id string, query url.Values, limit int) (all historyListing, err error) {
	items := []json.RawMessage{}
	for {
		query.Set("limit", strconv.Itoa(listingLength(limit, len(items))))
		var one historyListing
		if _, err := r.History(ctx, client.Request{Method: http.MethodGet, Path: client.Path("rooms", id, "history"), Query: query, Retry: true}, &one); err != nil {
			return all, err
		}
		if items = append(items, one.Items...); one.Next == nil || limit > 0 && len(items) >= limit {
			one.Items = items
			return one, nil
		}
		query.Set("after", *one.Next)
	}
}

func (p program) versions() cli.Command {
	var (
		r            remote
		save, remove string
		of           pastState
	)
	own := append([]*settings.Setting{
		{Name: "save", FlagOnly: true, Kind: utf8Text(&save, "NAME"), Usage: "save a version with this name"},
		{Name: "delete", FlagOnly: true, Kind: utf8Text(&remove, "NAME"), Usage: "delete the version with this name or id"},
	}, of.settings("with save, the moment to name, instead of now")...)
	return p.remote("versions", "ROOM", "list, save or delete named versions of a room", own, &r, func(ctx context.Context, args []string) error {
		path, id := client.Path("rooms", args[0], "versions"), printable(args[0])
		switch err := cmp.Or(rejectEmptyFlags(own), of.check()); {
		case err != nil:
			return err
		case save != "" && remove != "":
			return settings.Invalid("save", "cannot be set together with delete")
		case save == "" && of.given():
			return settings.Invalid("save", "is required with at or version: --save NAME")
		case save != "":
			p.printParsedMoments(r.asJSON, of.at)
			body := of.members()
			body["name"] = save
			var v apiv1.Version
			return p.requestHistory(ctx, &r, post(path, body), &v, func() error {
				_, err := fmt.Fprintf(p.Stdout, "version %q of room %s is saved, at timestamp %d of %s; its id is %s\n", v.Name, id, v.Timestamp, shownTime(v.Time), v.ID)
				return err
			})
		case remove != "":
			version, err := versionID(ctx, &r, path, remove)
			if err != nil {
				return err
			}
			return p.requestHistory(ctx, &r, idempotentRequest(http.MethodDelete, path+client.Path(version)), nil, func() error {
				_, err := fmt.Fprintf(p.Stdout, "version %s of room %s is deleted\n", printable(remove), id)
				return err
			})
		}
		var list apiv1.Versions
		return p.requestHistory(ctx, &r, get(path), &list, func() error {
			var rows [][]cell
			for _, v := range list.Versions {
				saved := "-"
				if !v.SavedAt.IsZero() {
					saved = shownTime(v.SavedAt)
				}
				rows = append(rows, []cell{{text: v.ID}, {text: printable(v.Name)}, timestamp(v.Timestamp), {text: shownTime(v.Time)}, {text: saved}})
			}
			return p.style(p.Stdout).table(p.Stdout, []string{"ID", "NAME", "TIMESTAMP", "CHANGED", "SAVED"}, rows)
		})
	})
}

// versionID returns the id of the one version with a name. Anything else is left for the server to find.
func versionID(ctx context.Context, r *remote, path, idOrName string) (string, error) {
	var list apiv1.Versions
	_, _ = r.History(ctx, get(path), &list) // a key that may not read can still delete by id
	var ids []string
	search := shorttext.Search{Typed: idOrName}
	for _, v := range list.Versions {
		if search.See(v.Name); v.ID == idOrName {
			return v.ID, nil
		} else if v.Name == idOrName {
			ids = append(ids, v.ID)
		}
	}
	if names := search.Near(); len(ids) == 0 && len(names) > 0 {
		return "", fmt.Errorf("the room has no such version; did you mean %q?", names[0])
	}
	if len(ids) > 1 {
		return "", fmt.Errorf("nothing was deleted, because %d versions have that name: give one of the ids %s, which begin with the one saved last", len(ids), strings.Join(ids, ", "))
	}
	return append(ids, idOrName)[0], nil
}

// requestHistory sends a request about a room's history. It prints the response with --json, and calls say
// otherwise.
func (p program) requestHistory(ctx context.Context, r *remote, request client.Request, into any, say func() error) error {
	switch text, err := r.History(ctx, request, into); {
	case err != nil:
		return err
	case !r.asJSON:
		return say()
	case len(text) > 0:
		return p.writeBody(text)
	}
	return nil
}

// idempotentRequest returns a request that is safe to retry, because the server carries it out only once.
func idempotentRequest(method, path string) client.Request {
	return client.Request{Method: method, Path: path, Header: http.Header{"Idempotency-Key": {client.NewKey()}}, Retry: true}
}

func post(path string, body any) client.Request {
	r := idempotentRequest(http.MethodPost, path)
	r.Body, _ = json.Marshal(body) // strings and booleans cannot fail
	return r
}

// queryOf returns the parameters that have a value. pairs alternates names and values.
func queryOf(pairs ...string) url.Values {
	query := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			query.Set(pairs[i], pairs[i+1])
		}
	}
	return query
}

func timestamp(n int64) cell { return cell{text: strconv.FormatInt(n, 10), right: true} }

// utf8Text is the kind of a setting that must be valid UTF-8, because JSON encoding would alter anything else.
func utf8Text(p *string, metavar string) settings.Kind { return settings.Parsed(p, metavar, asUTF8) }

func asUTF8(text string) (string, error) {
	if err := usertext.CheckUTF8([]byte(text)); err != nil {
		return "", fmt.Errorf("cannot be used: %w", err)
	}
	return text, nil
}

// rejectEmptyFlags refuses a flag with an empty value. That is probably an unset variable, and to ignore it
// would make a command do something else.
func rejectEmptyFlags(flags []*settings.Setting) error {
	for _, s := range flags {
		if s.IsEmpty() {
			return s.Invalid("is empty")
		}
	}
	return nil
}

var plainWord = regexp.MustCompile(`^[\w@+:,./-]+$`)

// shellWord quotes text for a shell, if that is needed.
func shellWord(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return settings.ShellWord(text)
}
