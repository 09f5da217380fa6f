package commands

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	client "github.com/weftsync/weft/cmd/weft/internal/api"
	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/room"
)

func (p program) ban() cli.Command {
	var reason string
	own := []*settings.Setting{
		{Name: "reason", FlagOnly: true, Kind: settings.Text(&reason, "TEXT"), Usage: "reason sent to the subject's clients"},
	}
	return p.moderate("ban", "keep a person out of a room, in all tabs and on all nodes", own, func() room.Measure {
		return room.Measure{Ban: true, Reason: reason}
	})
}

func (p program) grant() cli.Command {
	var permissions, role string
	own := []*settings.Setting{
		{Name: "permissions", FlagOnly: true, Kind: settings.Text(&permissions, "readonly|readwrite"), Usage: "permissions to give; by default the subject's tokens decide"},
		{Name: "role", FlagOnly: true, Kind: settings.Text(&role, "NAME"), Usage: "role to give, from the rules; by default the subject's tokens decide"},
	}
	return p.moderate("grant", "give a person other permissions or another role in a room, whatever their tokens say", own, func() room.Measure {
		m := room.Measure{Permission: room.Permission(permissions)}
		if role != "" {
			m.Role = &role
		}
		return m
	})
}

// moderate builds a command that imposes or lifts a kind of measure. fromFlags returns the measure without its subject.
func (p program) moderate(kind, usage string, own []*settings.Setting, fromFlags func() room.Measure) cli.Command {
	var (
		r    remote
		ttl  time.Duration
		lift bool
	)
	own = append(own,
		&settings.Setting{Name: "for", FlagOnly: true, Kind: settings.Retention(&ttl), Default: "0s", Usage: "how long the " + kind + " lasts"},
		&settings.Setting{Name: "lift", FlagOnly: true, Kind: settings.Switch(&lift), Default: "false", Usage: "end the " + kind + " now"})
	return p.remote(kind, "ROOM SUBJECT", usage, own, &r, func(ctx context.Context, args []string) error {
		if err := rejectEmptyFlags(own); err != nil {
			return err
		}
		m, id, subject := fromFlags(), args[0], args[1]
		switch bare := m == (room.Measure{Ban: m.Ban}); {
		case lift == (ttl > 0):
			return settings.UsageError("give either --for with a duration such as 10m, or --lift")
		case lift && !bare:
			return settings.UsageError("--lift ends the whole %s: leave out the flags that describe it", kind)
		case m.Permission != "" && !m.Permission.Valid():
			return settings.UsageError("--permissions must be %s or %s", room.ReadOnly, room.ReadWrite)
		case !lift && !m.Ban && bare:
			return settings.UsageError("give --permissions, --role or both")
		}
		outcome := "is lifted"
		if !lift {
			outcome = "lasts for " + shorttext.Duration(ttl)
			if !m.Ban {
				outcome += " and gives " + rightsOf(m) + replacementNote(ctx, &r, id, subject)
			}
			outcome += absenceNote(ctx, &r, id, subject)
		}
		m.Subject = subject
		if err := r.Moderate(ctx, id, m, ttl); err != nil {
			return err
		}
		if r.asJSON {
			_, err := p.call(ctx, &r, get(client.Path("rooms", id, "subjects", subject)), nil)
			return err
		}
		_, err := fmt.Fprintf(p.Stdout, "the %s of %s in room %s %s\n", kind, printable(subject), printable(id), outcome)
		return err
	})
}

// rightsOf describes a grant.
func rightsOf(m room.Measure) string {
	permissions, role := "the token's permissions", "the token's role"
	if m.Permission != "" {
		permissions = printable(string(m.Permission)) + " permissions"
	}
	if m.Role != nil {
		role = "the role " + printable(cmp.Or(*m.Role, "(default)"))
	}
	return permissions + " with " + role
}

// replacementNote returns a note if a subject already has a grant, since a new grant replaces it entirely.
func replacementNote(ctx context.Context, r *remote, id, subject string) string {
	measures, _ := r.Measures(ctx, id) // the remark is only advice
	for _, m := range measures {
		if m.Subject == subject && !m.Ban {
			return "; it replaces a grant of " + rightsOf(m)
		}
	}
	return ""
}

// absenceNote returns a note if a subject is not in a room, since a measure succeeds for a misspelt name too.
func absenceNote(ctx context.Context, r *remote, id, subject string) string {
	sessions, err := listAll[session](ctx, r, client.Path("rooms", id, "sessions"), url.Values{}, 0)
	if client.StatusOf(err) == http.StatusNotFound {
		return "; there is no such room yet"
	}
	var present []string
	for _, s := range sessions.Items {
		if s.Subject != nil {
			present = append(present, printable(*s.Subject))
		}
	}
	if err != nil || slices.Contains(present, printable(subject)) {
		return ""
	}
	return "; no session has that subject now" + shorttext.Suggest("", subject, present)
}

// moderatedSubject is a subject as the API returns it.
type moderatedSubject struct {
	Subject    string
	Ban, Grant struct {
		Until               time.Time
		Reason, Permissions string
		Role                *string
	}
}

func (p program) subjects() cli.Command {
	var r remote
	return p.remote("subjects", "ROOM", "list the people who have a ban or a grant in a room", nil, &r, func(ctx context.Context, args []string) error {
		end := func(until time.Time) cell {
			if until.IsZero() {
				return cell{}
			}
			return cell{text: until.Format(time.RFC3339)}
		}
		return printAll(ctx, p, &r, client.Path("rooms", args[0], "subjects"), url.Values{}, []string{"SUBJECT", "PERMISSIONS", "ROLE", "GRANTED UNTIL", "BANNED UNTIL", "REASON"}, func(s moderatedSubject) []cell {
			var role cell
			if s.Grant.Role != nil {
				role.text = printable(cmp.Or(*s.Grant.Role, "(default)"))
			}
			return []cell{{text: printable(s.Subject)}, {text: s.Grant.Permissions}, role, end(s.Grant.Until), end(s.Ban.Until), {text: printable(s.Ban.Reason)}}
		})
	})
}
