package commands

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"

	client "github.com/weftsync/weft/cmd/weft/internal/api"
	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/internal/wire/apiv1"
)

// restoreEarlier puts a room back to a state in its history.
func (p program) restoreEarlier(ctx context.Context, r *remote, id string, to pastState, keys []string, onlyDeleted, dryRun bool) error {
	p.printParsedMoments(r.asJSON, to.at)
	body := to.members()
	body["keys"], body["onlyDeleted"], body["dryRun"] = keys, onlyDeleted, dryRun
	var done apiv1.Reverted
	return p.requestHistory(ctx, r, post(client.Path("rooms", id, "restore"), body), &done, func() error {
		if done.At != nil {
			fmt.Fprintln(p.Stdout, stateTaken(*done.At))
		}
		if done.Revived && done.Created == 0 && done.At != nil && done.At.Timestamp > 0 {
			fmt.Fprintf(p.Stdout, "that state has nothing to bring back; if the room was deleted by then, take the moment before: --at %d\n", done.At.Timestamp-1)
		}
		subject := "room " + printable(id)
		return p.printUndone(ctx, r, id, done, dryRun, subject+" would be restored", subject+" is restored")
	})
}

// stateTaken names the state that a moment resolved to. In thinned history it may be days older.
func stateTaken(at apiv1.Point) string {
	if at.Timestamp == 0 {
		return "the state that is taken is the empty room, before its first change"
	}
	if at.Time.Unix() <= 0 {
		return fmt.Sprintf("the state that is taken is that at timestamp %d", at.Timestamp)
	}
	return fmt.Sprintf("the state that is taken is that of %s, %s, at timestamp %d", shownTime(at.Time), humanize.Time(at.Time), at.Timestamp)
}

func (p program) revert() cli.Command {
	var (
		r                 remote
		since, until      moment
		subjects, clients []string
		dryRun            bool
	)
	own := []*settings.Setting{
		{Name: "subject", FlagOnly: true, Kind: settings.Repeated(&subjects, "SUBJECT"), Usage: "the token subject or API key whose changes to undo, with those made on its behalf; repeat it for more"},
		{Name: "client", FlagOnly: true, Kind: settings.Repeated(&clients, "CLIENT"), Usage: "the client whose changes to undo; repeat it for more; with one subject, both must match"},
		since.setting("since", "the first moment whose change is undone: "+momentForms),
		until.setting("until", "the last one, instead of now"),
		dryRunSwitch(&dryRun),
		r.onBehalfOf(),
	}
	return p.remote("revert", "ROOM", "undo the changes of one author or several, and keep those that others have made since", own, &r, func(ctx context.Context, args []string) error {
		switch err := rejectEmptyFlags(own); {
		case err != nil:
			return err
		case len(subjects)+len(clients) == 0:
			return settings.UsageError("an author is required: --subject SUBJECT or --client CLIENT, as weft history lists them")
		case len(subjects) > 0 && len(clients) > 0 && len(subjects)+len(clients) > 2:
			return settings.UsageError("name several authors either all with --subject or all with --client; together, the two flags mean one client of one subject")
		case since.typed == "":
			return settings.Invalid("since", "is required, as in --since 1h")
		}
		body, who := revertOf(subjects, clients)
		since.widenToItem(ctx, &r, args[0], queryOf("subject", body.Subject, "clientId", body.ClientID))
		p.printParsedMoments(r.asJSON, since, until)
		body.From, body.To, body.DryRun = apiv1.Moment(since.String()), apiv1.Moment(until.String()), dryRun
		var done apiv1.Reverted
		return p.requestHistory(ctx, &r, post(client.Path("rooms", args[0], "revert"), body), &done, func() error {
			changes := "the changes by " + who + " in room " + printable(args[0])
			return p.printUndone(ctx, &r, args[0], done, dryRun, changes+" would be reverted", changes+" are reverted")
		})
	})
}

// revertOf returns a request that names the authors, and a phrase for them. A single author is named in the way that
// servers of every version know.
func revertOf(subjects, clients []string) (body apiv1.Revert, who string) {
	if len(subjects) == 1 {
		if who = "subject " + printable(subjects[0]); len(clients) == 1 {
			who = "client " + printable(clients[0]) + " of " + who
		}
		return apiv1.Revert{Subject: subjects[0], ClientID: strings.Join(clients, "")}, who
	}
	if len(clients) == 1 {
		return apiv1.Revert{ClientID: clients[0]}, "client " + printable(clients[0])
	}
	var authors []apiv1.RevertAuthor
	var names []string
	for _, subject := range subjects {
		authors, names = append(authors, apiv1.RevertAuthor{Subject: subject}), append(names, "subject "+printable(subject))
	}
	for _, id := range clients {
		authors, names = append(authors, apiv1.RevertAuthor{ClientID: id}), append(names, "client "+printable(id))
	}
	return apiv1.Revert{Authors: &authors}, strings.Join(names, ", ")
}

// maxSkippedShown is how many skipped keys are printed without --json.
const maxSkippedShown = 20

// printUndone reports a restore or a revert, and how to undo that.
func (p program) printUndone(ctx context.Context, r *remote, id string, done apiv1.Reverted, dryRun bool, wouldBe, is string) error {
	var out strings.Builder
	if where := "in that span"; done.Unmatched != nil {
		if done.At != nil {
			where = "then or now"
		}
		out.WriteString(unmatchedLines(*done.Unmatched, where))
	}
	changes := done.Created+done.Changed+done.Deleted > 0 || done.Revived
	switch {
	case dryRun:
		fmt.Fprintf(&out, "nothing was changed; %s; %s\n", wouldBe, counts(done.Restored))
	case changes:
		fmt.Fprintf(&out, "%s, at timestamp %d; %s\n", is, done.Timestamp, counts(done.Restored))
	default:
		fmt.Fprintf(&out, "no component had to change; room %s is at timestamp %d\n", printable(id), done.Timestamp)
	}
	out.WriteString(repairLines(id, listOf(done.Repairs), dryRun))
	if n := len(done.Skipped); n > 0 {
		fmt.Fprintf(&out, "skipped, because later work builds on them: %d\n", n)
		for _, key := range done.Skipped[:min(n, maxSkippedShown)] {
			fmt.Fprintf(&out, "  %s\n", printable(key))
		}
		if n > maxSkippedShown {
			out.WriteString("  …\n")
		}
	}
	if changes && !dryRun {
		out.WriteString(howToUndo(ctx, r, id, "server", done.Restored))
	}
	_, err := fmt.Fprint(p.Stdout, out.String())
	return err
}

// howToUndo returns a line with the command that undoes a restore, a revert or a repair by author, if one is known to work.
func howToUndo(ctx context.Context, r *remote, id, author string, done apiv1.Restored) string {
	command := func(name, flags string) string {
		flags += r.sameServer()
		if strings.HasPrefix(id, "-") {
			return fmt.Sprintf("To undo this: weft %s%s -- %s\n", name, flags, shellWord(id))
		}
		return fmt.Sprintf("To undo this: weft %s %s%s\n", name, shellWord(id), flags)
	}
	if done.Revived {
		return command("delete", "")
	}
	// A revert, unlike a restore, keeps what people do in the meantime.
	at := apiv1.Moment(strconv.FormatInt(done.Timestamp, 10))
	_, err := r.History(ctx, post(client.Path("rooms", id, "revert"), apiv1.Revert{From: at, To: at, ClientID: author, DryRun: true}), nil)
	if status := client.StatusOf(err); status == http.StatusGone {
		return "This cannot be undone, except to a named version: the server keeps no earlier moments (--history-retention).\n"
	} else if status == http.StatusNotImplemented {
		return "This cannot be undone, except from an export: the server has no archive (--archive-url).\n"
	} else if err != nil {
		return "It is not known whether this can be undone: " + shorttext.OneLine(err) + "\n"
	}
	return command("revert", fmt.Sprintf(" --client %s --since %s --until %[2]s", author, at))
}

// counts describes what a restore or a revert has changed.
func counts(done apiv1.Restored) string {
	text := fmt.Sprintf("components: %d created, %d changed, %d deleted", done.Created, done.Changed, done.Deleted)
	if n := done.Entities; n != (apiv1.Entities{}) {
		text = fmt.Sprintf("shapes: %d created, %d changed, %d deleted; %s", n.Created, n.Changed, n.Deleted, text)
	}
	return text
}

// unmatchedLines says which flags match nothing, and what they may have meant. where is the place that
// was searched.
func unmatchedLines(all []apiv1.Unmatched, where string) (lines string) {
	flag := func(kind, name string) string {
		if shown := printable(name); shown != name {
			name = shown
		} else {
			name = shellWord(name)
		}
		return "--" + printable(strings.TrimSuffix(kind, "Id")) + " " + name
	}
	for _, u := range all {
		if u.Kind == "pair" {
			lines += flag("client", u.Name) + " matches nothing by that subject " + where + "; a change must match both flags, so leave out --subject or --client\n"
			continue
		}
		lines += flag(u.Kind, u.Name) + " matches nothing " + where
		var near []string
		for _, name := range u.Near {
			near = append(near, flag(u.NearKind, name))
		}
		if near != nil {
			lines += "; did you mean " + strings.Join(near, " or ") + "?"
		}
		lines += "\n"
	}
	return lines
}
