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
	"github.com/weftsync/weft/internal/usertext"
	"github.com/weftsync/weft/room/roomhttp"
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
		{Name: "subject", FlagOnly: true, Kind: words(&subject, "SUBJECT"), Usage: "only changes by this token subject or API key, or on behalf of this subject"},
		{Name: "client", FlagOnly: true, Kind: words(&author, "CLIENT"), Usage: "only changes by this client"},
		{Name: "key", FlagOnly: true, Kind: words(&key, "KEY"), Usage: "only items that touched this component"},
		{Name: "after", FlagOnly: true, Kind: settings.Text(&after, "PLACE"), Usage: "go on where a list has ended"},
		{Name: "limit", FlagOnly: true, Kind: settings.Count(&limit, 0), Default: "50", Usage: "maximum number to list; 0 for all"},
	}
	return p.remote("history", "ROOM", "list who changed what in a room, newest first", own, &r, func(ctx context.Context, args []string) error {
		p.sayHowRead(r.asJSON, since, until)
		query := queryOf("from", since.String(), "to", until.String(), "subject", subject, "clientId", author, "key", key, "after", after)
		all, err := listHistory(ctx, &r, args[0], query, limit)
		if err != nil {
			return err
		}
		if r.asJSON {
			return p.writeJSON(all)
		}
		head := []string{"WHEN", "FROM", "TO", "KIND", "SUBJECT", "CLIENT", "CREATED", "CHANGED", "DELETED"}
		return printList(p, &r, all.page, head, rowOf(func(i roomhttp.HistoryItem) []cell {
			subject, deleted := "-", number(i.Deleted)
			if i.Subject != nil {
				subject = printable(*i.Subject)
			}
			if i.OnBehalfOf != nil {
				subject = printable(*i.OnBehalfOf) + " via " + subject
			}
			if i.Deleted > i.Created {
				deleted.color = red
			}
			return []cell{
				localTime(i.StartedAt), timestamp(i.From), timestamp(i.To), {text: i.Kind}, {text: subject}, {text: printable(cmp.Or(i.ClientID, "-"))},
				number(i.Created), number(i.Changed), deleted,
			}
		}))
	})
}

// historyPage holds one or more pages of a room's history.
type historyPage struct {
	page[json.RawMessage]
	Oldest json.RawMessage `json:"oldest"`
	Latest json.RawMessage `json:"latest"`
}

// listHistory is like [listAll]. A short or empty page need not be the last.
func listHistory(ctx context.Context, r *remote, id string, query url.Values, limit int) (all historyPage, err error) {
	items := []json.RawMessage{}
	for {
		query.Set("limit", strconv.Itoa(pageLength(limit, len(items))))
		var one historyPage
		if _, err := r.History(ctx, client.Request{Method: http.MethodGet, Path: client.Path("rooms", id, "history"), Query: query, Again: true}, &one); err != nil {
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
		{Name: "save", FlagOnly: true, Kind: words(&save, "NAME"), Usage: "save a version with this name"},
		{Name: "delete", FlagOnly: true, Kind: words(&remove, "ID"), Usage: "delete the version with this id"},
	}, of.settings("with save, the moment to name, instead of now")...)
	return p.remote("versions", "ROOM", "list, save or delete named versions of a room", own, &r, func(ctx context.Context, args []string) error {
		path, id := client.Path("rooms", args[0], "versions"), printable(args[0])
		switch err := cmp.Or(noneEmpty(own), of.check()); {
		case err != nil:
			return err
		case save != "" && remove != "":
			return settings.Wrong("save", "cannot be set together with delete")
		case save == "" && of.given():
			return settings.Wrong("save", "is required with at or version: --save NAME")
		case save != "":
			p.sayHowRead(r.asJSON, of.at)
			body := of.members()
			body["name"] = save
			var v roomhttp.Version
			return p.askHistory(ctx, &r, post(path, body), &v, func() error {
				_, err := fmt.Fprintf(p.Stdout, "version %q of room %s is saved, at timestamp %d; its id is %s\n", v.Name, id, v.Timestamp, v.ID)
				return err
			})
		case remove != "":
			return p.askHistory(ctx, &r, once(http.MethodDelete, path+client.Path(remove)), nil, func() error {
				_, err := fmt.Fprintf(p.Stdout, "version %s of room %s is deleted\n", printable(remove), id)
				return err
			})
		}
		var list roomhttp.Versions
		return p.askHistory(ctx, &r, get(path), &list, func() error {
			var rows [][]cell
			for _, v := range list.Versions {
				rows = append(rows, []cell{{text: v.ID}, {text: printable(v.Name)}, timestamp(v.Timestamp), localTime(v.Time)})
			}
			return p.style(p.Stdout).table(p.Stdout, []string{"ID", "NAME", "TIMESTAMP", "CHANGED"}, rows)
		})
	})
}

// restoreEarlier puts a room back to a state in its history.
func (p program) restoreEarlier(ctx context.Context, r *remote, id string, to pastState, keys []string, onlyDeleted, dryRun bool) error {
	p.sayHowRead(r.asJSON, to.at)
	body := to.members()
	body["keys"], body["onlyDeleted"], body["dryRun"] = keys, onlyDeleted, dryRun
	var done roomhttp.Reverted
	return p.askHistory(ctx, r, post(client.Path("rooms", id, "restore"), body), &done, func() error {
		subject := "room " + printable(id)
		return p.sayUndone(id, done, dryRun, subject+" would be restored", subject+" is restored")
	})
}

func (p program) revert() cli.Command {
	var (
		r               remote
		since, until    moment
		subject, author string
		dryRun          bool
	)
	own := []*settings.Setting{
		{Name: "subject", FlagOnly: true, Kind: words(&subject, "SUBJECT"), Usage: "the token subject or API key whose changes to undo, with those made on its behalf"},
		{Name: "client", FlagOnly: true, Kind: words(&author, "CLIENT"), Usage: "the client whose changes to undo; with subject, both must match"},
		since.setting("since", "the first moment whose change is undone: "+momentForms),
		until.setting("until", "the last one, instead of now"),
		dryRunSwitch(&dryRun),
		r.onBehalfOf(),
	}
	return p.remote("revert", "ROOM", "undo one author's changes, and keep those that others have made since", own, &r, func(ctx context.Context, args []string) error {
		switch err := noneEmpty(own); {
		case err != nil:
			return err
		case subject == "" && author == "":
			return settings.Misused("an author is required: --subject SUBJECT or --client CLIENT, as weft history lists them")
		case since.typed == "":
			return settings.Wrong("since", "is required, as in --since 1h")
		}
		p.sayHowRead(r.asJSON, since, until)
		body := roomhttp.Revert{From: roomhttp.Moment(since.String()), To: roomhttp.Moment(until.String()), Subject: subject, ClientID: author, DryRun: dryRun}
		var done roomhttp.Reverted
		return p.askHistory(ctx, &r, post(client.Path("rooms", args[0], "revert"), body), &done, func() error {
			who := "subject " + printable(subject)
			if subject == "" {
				who = "client " + printable(author)
			}
			changes := "the changes by " + who + " in room " + printable(args[0])
			return p.sayUndone(args[0], done, dryRun, changes+" would be reverted", changes+" are reverted")
		})
	})
}

// maxSkippedShown is how many skipped keys are printed without --json.
const maxSkippedShown = 20

// sayUndone reports a restore or a revert, and how to undo that.
func (p program) sayUndone(id string, done roomhttp.Reverted, dryRun bool, wouldBe, is string) error {
	var out strings.Builder
	counts := fmt.Sprintf("components: %d created, %d changed, %d deleted", done.Created, done.Changed, done.Deleted)
	changes := done.Created+done.Changed+done.Deleted > 0
	switch {
	case dryRun:
		fmt.Fprintf(&out, "nothing was changed; %s; %s\n", wouldBe, counts)
	case changes:
		fmt.Fprintf(&out, "%s, at timestamp %d; %s\n", is, done.Timestamp, counts)
	default:
		fmt.Fprintf(&out, "no component had to change; room %s is at timestamp %d\n", printable(id), done.Timestamp)
	}
	if n := len(done.Skipped); n > 0 {
		fmt.Fprintf(&out, "skipped, because others have written them since: %d\n", n)
		for _, key := range done.Skipped[:min(n, maxSkippedShown)] {
			fmt.Fprintf(&out, "  %s\n", printable(key))
		}
		if n > maxSkippedShown {
			out.WriteString("  …\n")
		}
	}
	if changes && !dryRun { // a revert, unlike a restore, keeps what people do in the meantime
		span := fmt.Sprintf("--client server --since %d --until %[1]d", done.Timestamp)
		if strings.HasPrefix(id, "-") {
			fmt.Fprintf(&out, "To undo this: weft revert %s -- %s\n", span, shellWord(id))
		} else {
			fmt.Fprintf(&out, "To undo this: weft revert %s %s\n", shellWord(id), span)
		}
	}
	_, err := fmt.Fprint(p.Stdout, out.String())
	return err
}

// askHistory sends a request about a room's history. It prints the response with --json, and calls say
// otherwise.
func (p program) askHistory(ctx context.Context, r *remote, request client.Request, into any, say func() error) error {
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

// once returns a request that is retried, and carried out only once.
func once(method, path string) client.Request {
	return client.Request{Method: method, Path: path, Header: http.Header{"Idempotency-Key": {client.NewKey()}}, Again: true}
}

func post(path string, body any) client.Request {
	r := once(http.MethodPost, path)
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

func localTime(t time.Time) cell {
	if t.Unix() <= 0 {
		return cell{text: "unknown"}
	}
	return cell{text: t.Local().Format(time.DateTime)}
}

// words is text that goes into JSON, which would alter what is not UTF-8.
func words(p *string, metavar string) settings.Kind { return settings.Parsed(p, metavar, asUTF8) }

func asUTF8(text string) (string, error) {
	if err := usertext.CheckUTF8([]byte(text)); err != nil {
		return "", fmt.Errorf("cannot be used: %w", err)
	}
	return text, nil
}

// noneEmpty refuses a flag with an empty value. That is probably an unset variable, and to ignore it
// would make a command do something else.
func noneEmpty(flags []*settings.Setting) error {
	for _, s := range flags {
		if s.IsEmpty() {
			return s.Wrong("is empty")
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
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
