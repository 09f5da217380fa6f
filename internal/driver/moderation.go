package driver

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/text/naming"
	"github.com/weftsync/weft/internal/text/shorttext"
)

// Ban bans a client or lifts its ban.
func (h Host) Ban(ctx context.Context, room, client string, d time.Duration, reason string) error {
	_, err := h.send(ctx, room, request.NewBan(client, d, reason))
	return err
}

// Bans lists a room's bans of clients.
func (h Host) Bans(ctx context.Context, room string) ([]meta.Ban, error) {
	list, err := h.Measures(ctx, room)
	return meta.WithMeasures(meta.Record{}, list).Bans, err
}

// Measures lists a room's measures. A room that does not exist can have some.
func (h Host) Measures(ctx context.Context, room string) ([]meta.Measure, error) {
	a, err := h.send(ctx, room, &request.Request{Kind: request.AskBans})
	if a == nil || err != nil && !errors.Is(err, request.ErrNoRoom) {
		return nil, err
	}
	return meta.Measures(meta.Record{Bans: a.Bans, Subjects: a.Subjects}, 0), nil
}

// ErrBadMeasure is wrapped by the error that says what is wrong with a measure.
var ErrBadMeasure = errors.New("the ban or grant is invalid")

// Moderate imposes a measure or lifts it.
func (h Host) Moderate(ctx context.Context, room string, m meta.Measure, d time.Duration) error {
	if err := h.checkMeasure(m, d); err != nil {
		return fmt.Errorf("%w: %w", ErrBadMeasure, err)
	}
	if m.Client != "" {
		return h.Ban(ctx, room, m.Client, d, m.Reason)
	}
	_, err := h.send(ctx, room, request.NewModerate(m, d))
	return err
}

// maxSubject bounds the subject of a measure, in bytes. Unlike a client's id, the subject of a token has no limit of its own.
const maxSubject = 4096

func (h Host) checkMeasure(m meta.Measure, d time.Duration) error {
	switch grants := m.Permission != "" || m.Role != nil; {
	case (m.Subject == "") == (m.Client == ""), m.Client != "" && !m.Ban:
		return errors.New("name a subject, or for a ban either a subject or a client")
	case len(m.Subject) > maxSubject || !utf8.ValidString(m.Subject):
		return fmt.Errorf("the subject must be UTF-8 of at most %d bytes", maxSubject)
	case d <= 0:
		return nil
	case m.Ban && grants:
		return errors.New("a ban has neither permissions nor a role")
	case !m.Ban && !grants:
		return errors.New("a grant needs permissions, a role or both")
	case m.Permission != "" && !m.Permission.Valid():
		return fmt.Errorf("permissions must be %s or %s", meta.ReadOnly, meta.ReadWrite)
	case m.Role == nil:
		return nil
	}
	if err := naming.CheckRole(*m.Role); err != nil {
		return fmt.Errorf("the role %w", err)
	}
	return CheckRole(h.Rules, *m.Role)
}

// RoleNames returns the sorted names of the roles in r, which may be nil.
func RoleNames(r *rules.Rules) []string {
	if set := rules.Current(r); set != nil {
		return slices.Sorted(maps.Keys(set.Roles))
	}
	return nil
}

// CheckRole returns an error that names a role if r has roles, but not that role.
func CheckRole(r *rules.Rules, role string) error {
	if set := rules.Current(r); role == "" || set == nil || len(set.Roles) == 0 || set.Roles[role] != nil {
		return nil
	}
	names := RoleNames(r)
	return fmt.Errorf("the rules have no role %q (they have %s)%s", role, strings.Join(names, ", "), shorttext.Suggest("", role, names))
}
