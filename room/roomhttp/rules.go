package roomhttp

import (
	"errors"
	"net/http"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/wire/apiv1"
)

func (a *api) ruleOperations() []operation {
	return []operation{
		{
			method: "GET", path: "/v1/rules", id: "getRules", scope: anyScope,
			summary: "Says whether this node has rules for documents, and how often each was broken.",
			status:  http.StatusOK, responseBody: asJSON(ruleStatus{}),
			do: a.getRules,
		},
		{
			method: "POST", path: "/v1/rules/preview", id: "previewRepair", scope: RoomsWrite,
			summary:     "Returns a document as the rules would repair it on its way into a new room. Nothing is stored.",
			requestBody: asJSON(apiv1.Snapshot{}),
			status:      http.StatusOK, responseBody: asJSON(preview[apiv1.Snapshot]{}), errors: []int{http.StatusNotImplemented},
			keys: notStored, do: a.previewRepair,
		},
		{
			method: "GET", path: "/v1/rooms/{room}/check", id: "checkRoom", scope: RoomsRead,
			summary: "Lists what a stored room has that breaks the rules.",
			status:  http.StatusOK, responseBody: asJSON(checked{}), errors: []int{http.StatusNotFound, http.StatusNotImplemented},
			do: func(x *exchange) error { return a.checkRoom(x, false) },
		},
		{
			method: "POST", path: "/v1/rooms/{room}/repair", id: "repairRoom", scope: RoomsWrite,
			summary: "Repairs what a stored room has that breaks the rules, as one change by the client `repair`. It does so in report mode too.",
			status:  http.StatusOK, responseBody: asJSON(checked{}), errors: []int{http.StatusNotFound, http.StatusNotImplemented, http.StatusInsufficientStorage},
			keys: notStored, do: func(x *exchange) error { return a.checkRoom(x, true) },
		},
	}
}

func shownViolations(l *rules.List) []apiv1.Violation {
	shown := make([]apiv1.Violation, len(l.Items))
	for i, v := range l.Items {
		shown[i] = apiv1.Violation{Key: v.Key, Field: v.Field, Rule: v.Rule, Problem: v.Problem, Example: v.Example}
	}
	return shown
}

func shownRepairs(l *rules.List) apiv1.Repairs {
	if l == nil || len(l.Items) == 0 {
		return apiv1.Repairs{}
	}
	return apiv1.Repairs{Repaired: new(shownViolations(l)), MoreRepairs: l.More}
}

// enableRepair turns on repair of the request's document, and records the repairs in x.
func (x *exchange) enableRepair() {
	ctx, repairs := driver.WithRepairs(x.r.Context())
	x.r, x.repairs = x.r.WithContext(ctx), repairs
}

// unprocessable is a problem with the status 422.
type unprocessable struct {
	Problem
	Violations     []apiv1.Violation `json:"violations,omitempty" doc:"If the change breaks the rules: the first 1000 places where it does."`
	MoreViolations int               `json:"moreViolations,omitempty" doc:"How many others there are."`
}

func breaksRules(e *rules.Error) *unprocessable {
	return &unprocessable{*problem(http.StatusUnprocessableEntity, "%s; nothing has changed", e.Error()), shownViolations(&e.List), e.More}
}

// Answer writes the problem.
func (u *unprocessable) Answer(w http.ResponseWriter) { u.answerWith(w, u) }

// checkPresenceRules returns an error if presence breaks the rules. A session would only leave those parts out.
func (a *api) checkPresenceRules(x *exchange, client string, patches []byte) error {
	set := rules.Current(a.driven.Rules)
	if set == nil || set.Report || patches == nil {
		return nil
	}
	m, err := patch.Parse(patches, a.config.Limits.Limits)
	if err != nil {
		return nil //nolint:nilerr // the session says what is wrong
	}
	found := set.RequireVersions(&m.Document, set.Inspect(&m.Document, true))
	if found == nil {
		return nil
	}
	driver.NoteViolations(a.driven.Rules, a.env.Journal, x.room, client, found)
	refusal := new(rules.Error)
	refusal.Add(found, 0)
	return refusal
}

// ruleStatus describes a node's rules.
type ruleStatus struct {
	Mode   string           `json:"mode" enum:"none,enforce,report" doc:"none means that the node has no rules."`
	Roles  []string         `json:"roles,omitempty" nullable:"false" doc:"The names of the roles."`
	Counts map[string]int64 `json:"counts,omitempty" doc:"With the scope nodes: the violations that this node has found since it started, by rule."`
}

func (a *api) getRules(x *exchange) error {
	set := rules.Current(a.driven.Rules)
	if set == nil {
		return x.send(http.StatusOK, ruleStatus{Mode: "none"})
	}
	status := ruleStatus{Mode: "enforce", Roles: driver.RoleNames(a.driven.Rules), Counts: map[string]int64{}}
	if set.Report {
		status.Mode = "report"
	}
	if x.caller.May(Nodes, "") {
		for n, name := range rules.Names {
			status.Counts[name] = rules.Count(a.driven.Rules, n)
		}
	}
	return x.send(http.StatusOK, status)
}

// preview is a document as it would be repaired.
type preview[T any] struct {
	Document T `json:"document,omitzero" required:"false" doc:"Missing if there is nothing to repair."`
	apiv1.Repairs
}

func (a *api) previewRepair(x *exchange) error {
	x.dryRun = true
	text, free, err := a.bodies.read(x, a.bodies.maxBytes)
	defer free()
	if err != nil {
		return err
	}
	if err := a.reserveDocument(x, text); err != nil {
		return err
	}
	s, err := readDocument(text, "state", "timestamp")
	if err != nil {
		return err
	}
	set := rules.Current(a.driven.Rules)
	if set == nil {
		return driver.ErrNoRules
	}
	r, err := driver.NewRepair(x.r.Context(), 0, s, set, true)
	if err != nil {
		return err
	}
	var answer preview[*document.Snapshot]
	if r.Found != nil {
		var found rules.List
		found.Add(r.Found, 0)
		answer.Document, answer.Repairs = r.Snapshot(), shownRepairs(&found)
	}
	return x.send(http.StatusOK, answer)
}

// checked is the outcome of a check or a repair.
type checked struct {
	Timestamp      int64             `json:"timestamp" doc:"That of the repair if there was one, or else of the document."`
	Violations     []apiv1.Violation `json:"violations" nullable:"false" doc:"What still breaks the rules: the first 1000."`
	MoreViolations int               `json:"moreViolations,omitempty" doc:"How many others there are."`
	apiv1.Repairs
}

func (a *api) checkRoom(x *exchange, repair bool) error {
	if rules.Current(a.driven.Rules) == nil {
		return driver.ErrNoRules
	}
	ctx := x.r.Context()
	info, err := a.config.Host.Info(ctx, x.room)
	if err != nil {
		return err
	}
	free, err := a.bodies.reserve(x, budget.BodyHandling, int64(info.Bytes))
	defer free()
	if err != nil {
		return err
	}
	c, err := a.driven.Check(ctx, x.room, repair)
	answer := checked{Timestamp: c.Timestamp}
	if c.Repaired {
		answer.Repairs = shownRepairs(&c.List)
		c, err = a.driven.Check(ctx, x.room, false)
	}
	if errors.Is(err, request.ErrChanged) {
		return problem(http.StatusServiceUnavailable, "other writers keep changing what is to be repaired; try again")
	} else if err != nil {
		return err
	}
	answer.Violations, answer.MoreViolations = shownViolations(&c.List), c.More
	return x.send(http.StatusOK, answer)
}

// ruleDescriptions says in an event what it means that a rule was broken.
var ruleDescriptions = map[string]string{
	rules.Type:        "a value of the wrong type",
	rules.Length:      "a text or a list of the wrong length",
	rules.Range:       "a number out of range",
	rules.Enum:        "a value that its enum lacks",
	rules.Version:     "an unknown version of a component",
	rules.Unknown:     "a component or a field that the schema lacks",
	rules.Place:       "a component in the wrong place",
	rules.HTML:        "unsafe HTML",
	rules.URL:         "a URL that is not http or https",
	rules.Cycle:       "a cycle in a tree",
	rules.MaxEntities: "more entities than a room may have",
	rules.OldestBuild: "a page of a build that is too old",
	rules.ByRole:      "an edit that the session's role does not allow",
	rules.ByLock:      "an edit of something that is locked",
	rules.Identity:    "presence that differs from the token",
	rules.ByAuthor:    "an edit in another author's name",
}

// describeRule describes the event of a broken rule.
func describeRule(name string) string {
	if text, known := ruleDescriptions[name]; known {
		return text + " (rule " + name + ")"
	}
	return "a write against the rule " + name
}
