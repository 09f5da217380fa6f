package roomhttp

import (
	"cmp"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/room"
)

func (a *api) subjectOperations() []operation {
	return []operation{
		{
			method: "GET", path: "/v1/rooms/{room}/subjects", id: "listSubjects", scope: Sessions,
			summary: "Lists the subjects that have a ban or a grant in a room.",
			params:  []*huma.Param{query("after", "string", "Only subjects after this subject: `next` from the previous page."), limitParam},
			status:  http.StatusOK, responseBody: asJSON(apiv1.List[moderatedSubject]{}),
			do: a.listSubjects,
		},
		{
			method: "GET", path: "/v1/rooms/{room}/subjects/{subject}", id: "getSubject", scope: Sessions,
			summary: "Returns a subject's ban and grant in a room. Each is absent if there is none.",
			status:  http.StatusOK, responseBody: asJSON(moderatedSubject{}),
			do: a.getSubject,
		},
		{
			method: "PUT", path: "/v1/rooms/{room}/subjects/{subject}/ban", id: "banSubject", scope: Sessions,
			summary:     "Closes a subject's sessions in a room and keeps the subject out, under any clientId and on all nodes. It replaces the subject's ban.",
			requestBody: asJSON(apiv1.Banning{}), status: http.StatusNoContent,
			do: a.banSubject,
		},
		{
			method: "DELETE", path: "/v1/rooms/{room}/subjects/{subject}/ban", id: "liftSubjectBan", scope: Sessions,
			summary: "Lifts a subject's ban.",
			status:  http.StatusNoContent, errors: []int{http.StatusNotFound},
			do: func(x *exchange) error { return a.liftMeasure(x, true) },
		},
		{
			method: "PUT", path: "/v1/rooms/{room}/subjects/{subject}/grant", id: "grantSubject", scope: Sessions,
			summary: "Gives a subject other permissions or another role in a room for a time, in all its present and future sessions, " +
				"whatever its tokens say. It replaces the subject's grant.",
			requestBody: asJSON(granting{}), status: http.StatusNoContent,
			do: a.grantSubject,
		},
		{
			method: "DELETE", path: "/v1/rooms/{room}/subjects/{subject}/grant", id: "liftSubjectGrant", scope: Sessions,
			summary: "Lifts a subject's grant, so that its tokens decide again.",
			status:  http.StatusNoContent, errors: []int{http.StatusNotFound},
			do: func(x *exchange) error { return a.liftMeasure(x, false) },
		},
	}
}

// moderatedSubject has the measures about one subject.
type moderatedSubject struct {
	Subject string        `json:"subject"`
	Ban     *subjectBan   `json:"ban,omitempty"`
	Grant   *subjectGrant `json:"grant,omitempty"`
}

type subjectBan struct {
	Until  time.Time `json:"until"`
	Reason string    `json:"reason" doc:"The reason sent to the subject's clients."`
}

type subjectGrant struct {
	Until       time.Time       `json:"until"`
	Permissions room.Permission `json:"permissions,omitempty" enum:"readonly,readwrite" doc:"Absent if each session keeps its own permissions."`
	Role        *string         `json:"role,omitempty" doc:"Absent if each session keeps its own role, and empty for the default role."`
}

// granting is a request to give a subject other rights.
type granting struct {
	TTL         string          `json:"ttl" doc:"For how long, such as 10m."`
	Permissions room.Permission `json:"permissions,omitempty" enum:"readonly,readwrite" doc:"By default each session keeps its own permissions."`
	Role        *string         `json:"role,omitempty" nullable:"true" doc:"The name of one of the rules' roles. null or an empty string selects their default role. By default each session keeps its own role."`
}

// moderated returns the room's measures by subject.
func (a *api) moderated(x *exchange) (map[string]moderatedSubject, error) {
	measures, err := a.config.Host.Measures(x.r.Context(), x.room)
	all := map[string]moderatedSubject{}
	for _, m := range measures {
		if m.Subject == "" {
			continue
		}
		s := all[m.Subject]
		if s.Subject = m.Subject; m.Ban {
			s.Ban = &subjectBan{meta.FromClock(m.Until), m.Reason}
		} else {
			s.Grant = &subjectGrant{meta.FromClock(m.Until), m.Permission, m.Role}
		}
		all[m.Subject] = s
	}
	return all, err
}

func (a *api) listSubjects(x *exchange) error {
	all, err := a.moderated(x)
	if err != nil {
		return err
	}
	list := slices.SortedFunc(maps.Values(all), func(a, b moderatedSubject) int { return strings.Compare(a.Subject, b.Subject) })
	return sendListing(x, list, func(s moderatedSubject) string { return s.Subject })
}

func (a *api) getSubject(x *exchange) error {
	all, err := a.moderated(x)
	if err != nil {
		return err
	}
	subject := x.r.PathValue("subject")
	return x.send(http.StatusOK, cmp.Or(all[subject], moderatedSubject{Subject: subject}))
}

func (a *api) banSubject(x *exchange) error {
	var b apiv1.Banning
	if err := a.bodies.decode(x, &b); err != nil {
		return err
	}
	ttl, err := parseTTL(b.TTL)
	if err != nil {
		return err
	}
	return a.moderate(x, room.Measure{Ban: true, Reason: b.Reason}, ttl)
}

func (a *api) grantSubject(x *exchange) error {
	g := granting{Role: new(omittedRole)}
	if err := a.bodies.decode(x, &g); err != nil {
		return err
	}
	ttl, err := parseTTL(g.TTL)
	if err != nil {
		return err
	}
	role := givenRole(g.Role)
	if role != nil && *role != "" && driver.RoleNames(a.driven.Rules) == nil {
		return problem(http.StatusBadRequest, "this server has no roles, so the role %q would change nothing; set permissions, or add roles to the rules file", truncate(*role))
	}
	return a.moderate(x, room.Measure{Permission: g.Permissions, Role: role}, ttl)
}

func (a *api) liftMeasure(x *exchange, ban bool) error {
	all, err := a.moderated(x)
	switch s := all[x.r.PathValue("subject")]; {
	case err != nil:
		return err
	case ban && s.Ban == nil:
		return cmp.Or[error](a.flush(x), problem(http.StatusNotFound, "the subject is not banned from this room"))
	case !ban && s.Grant == nil:
		return cmp.Or[error](a.flush(x), problem(http.StatusNotFound, "the subject has no grant in this room"))
	}
	return a.moderate(x, room.Measure{Ban: ban}, 0)
}

// moderate imposes a measure on the subject in the path, or lifts it.
func (a *api) moderate(x *exchange, m room.Measure, ttl time.Duration) error {
	m.Subject = x.r.PathValue("subject")
	err := a.config.Host.Moderate(x.r.Context(), x.room, m, ttl)
	if errors.Is(err, room.ErrBadMeasure) {
		return problem(http.StatusBadRequest, "%v", err)
	}
	return err
}

// checkAgainstGrant refuses a change of the session in the path that its subject's grant would override.
func (a *api) checkAgainstGrant(x *exchange, permission *room.Permission, role *string) error {
	if permission == nil && role == nil {
		return nil
	}
	s, err := a.session(x)
	if err != nil || s.Subject == nil {
		return err
	}
	all, err := a.moderated(x)
	g := cmp.Or(all[*s.Subject].Grant, new(subjectGrant))
	if permission != nil && g.Permissions != "" && *permission != g.Permissions || role != nil && g.Role != nil && *role != *g.Role {
		return problem(http.StatusConflict, "the subject %q has a grant in this room until %s, which takes precedence; replace or lift that grant",
			truncate(*s.Subject), g.Until.UTC().Format(time.RFC3339))
	}
	return err
}
