package roomhttp

import (
	"cmp"
	"net/http"
	"slices"
)

func (a *api) healthOperations() []operation {
	if a.config.Health == nil {
		return nil
	}
	return []operation{{
		method: "GET", path: "/v1/health", id: "getHealth", scope: anyScope,
		summary: "Returns the problems of the server or of the whole cluster, with what users notice of each. The status is 200 even if there are some.",
		status:  http.StatusOK, responseBody: asJSON(health{}),
		do: a.getHealth,
	}}
}

// Severity says how urgent a [Finding] is.
type Severity string

// The severities.
const (
	Critical Severity = "critical" // users cannot work, or may lose work
	Warning  Severity = "warning"
)

// Finding is a problem that an operator should know of.
type Finding struct {
	Severity Severity `json:"severity" enum:"critical,warning" doc:"critical if users cannot work, or may lose work."`
	Effect   string   `json:"effect" doc:"What users notice. The wording of all texts may change."`
	Cause    string   `json:"cause,omitempty" doc:"Only for a key with the scope nodes for all rooms, since it may name rooms and addresses."`
	Advice   []string `json:"advice,omitempty" nullable:"false" doc:"The steps to take; likewise."`
	Nodes    []string `json:"nodes,omitempty" nullable:"false" doc:"The nodes of a cluster that report it; likewise. The cause is in the first one's words."`
}

type health struct {
	Status   string    `json:"status" enum:"ok,warning,critical" doc:"The highest severity among the findings."`
	Node     string    `json:"node" doc:"The name of the node that answers."`
	Findings []Finding `json:"findings" nullable:"false" doc:"The critical ones come first."`
}

func (a *api) getHealth(x *exchange) error {
	answer := health{Status: "ok", Node: a.config.Node, Findings: []Finding{}}
	seesAll := x.caller.May(Nodes, "") && roomsOf(x.caller) == nil
	for _, f := range a.config.Health(x.r.Context()) {
		if !seesAll {
			f = Finding{Severity: f.Severity, Effect: f.Effect}
		}
		if !slices.ContainsFunc(answer.Findings, func(g Finding) bool { return g.Effect == f.Effect && g.Cause == f.Cause }) {
			answer.Findings = append(answer.Findings, f)
		}
	}
	rank := map[Severity]int{Critical: 0, Warning: 1}
	slices.SortStableFunc(answer.Findings, func(f, g Finding) int { return cmp.Compare(rank[f.Severity], rank[g.Severity]) })
	if len(answer.Findings) > 0 {
		answer.Status = string(answer.Findings[0].Severity)
	}
	return x.send(http.StatusOK, answer)
}
