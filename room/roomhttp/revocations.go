package roomhttp

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/weftsync/weft/internal/text/jsonvalue"
	"github.com/weftsync/weft/internal/wire/apiv1"
)

// Revocations withdraws access granted by tokens. Each name starts with its kind: jti:, subject: or
// clientId:. The list in package revoke implements it.
type Revocations interface {
	// All returns the expiry time of each revocation.
	All(ctx context.Context) (map[string]time.Time, error)
	// Set revokes name until the given time. A time in the past ends the revocation.
	Set(ctx context.Context, name string, until time.Time) error
}

func (a *api) revocationOperations() []operation {
	if a.config.Revocations == nil {
		return nil
	}
	whose := []*huma.Param{
		query("jti", "string", "The id of the revoked token."), query("subject", "string", "The revoked subject."), query("clientId", "string", "The revoked client."),
	}
	return []operation{
		{
			method: "GET", path: "/v1/revocations", id: "listRevocations", scope: Admin,
			summary: "Lists the revocations.",
			params:  []*huma.Param{query("after", "string", "Only those after this one: `next` from the previous page."), limitParam},
			status:  http.StatusOK, responseBody: asJSON(apiv1.List[apiv1.Revocation]{}),
			do: a.listRevocations,
		},
		{
			method: "POST", path: "/v1/revocations", id: "revoke", scope: Admin,
			summary: "Disconnects a client from all rooms and keeps it out, on every node: by its token's id, by its subject, which all its tokens " +
				"share, or by its clientId. An id may also be given as a number: 17 and \"17\" are the same. Set ttl to the tokens' remaining lifetime.",
			requestBody: asJSON(apiv1.Revoke{}), status: http.StatusCreated, responseBody: asJSON(apiv1.Revocation{}),
			do: a.revoke,
		},
		{
			method: "DELETE", path: "/v1/revocations", id: "endRevocation", scope: Admin,
			summary: "Removes a revocation, identified by one of the parameters or by the body that created it.",
			params:  whose, requestBody: asJSON(apiv1.Revoke{}), status: http.StatusNoContent, errors: []int{http.StatusNotFound},
			do: a.endRevocation,
		},
		{
			method: "DELETE", path: "/v1/revocations/{id}", id: "endRevocationByID", scope: Admin,
			summary: "Ends a revocation.",
			status:  http.StatusNoContent, errors: []int{http.StatusNotFound},
			do: func(x *exchange) error { return a.unrevoke(x, x.r.PathValue("id")) },
		},
	}
}

var revocationKinds = []string{"jti:", "subject:", "clientId:"}

// revocationName returns the name of the revocation for w.
func revocationName(w apiv1.Whose) (string, error) {
	name := ""
	for i, who := range []string{w.JTI, w.Subject, w.ClientID} {
		if who == "" {
			continue
		}
		if name != "" {
			return "", problem(http.StatusBadRequest, "specify only one of jti, subject and clientId")
		}
		if err := checkID(strings.TrimSuffix(revocationKinds[i], ":"), who); err != nil {
			return "", err
		}
		name = revocationKinds[i] + who
	}
	if name == "" {
		return "", problem(http.StatusBadRequest, "specify one of jti, subject and clientId")
	}
	return name, nil
}

// revocation builds a Revocation from its name.
func revocation(name string, until time.Time) apiv1.Revocation {
	r := apiv1.Revocation{ID: name, Until: until.UTC()}
	for i, who := range []*string{&r.JTI, &r.Subject, &r.ClientID} {
		if rest, ok := strings.CutPrefix(name, revocationKinds[i]); ok {
			*who = rest
		}
	}
	return r
}

func (a *api) listRevocations(x *exchange) error {
	all, err := a.config.Revocations.All(x.r.Context())
	if err != nil {
		return err
	}
	list := make([]apiv1.Revocation, 0, len(all))
	for _, name := range slices.Sorted(maps.Keys(all)) {
		list = append(list, revocation(name, all[name]))
	}
	return sendListing(x, list, func(r apiv1.Revocation) string { return r.ID })
}

// readRevoke reads a [Revoke] from the body, in which ids may also be numbers.
func (a *api) readRevoke(x *exchange) (apiv1.Revoke, error) {
	var body struct {
		JTI      jsonvalue.ID `json:"jti"`
		Subject  jsonvalue.ID `json:"subject"`
		ClientID jsonvalue.ID `json:"clientId"`
		TTL      string       `json:"ttl"`
	}
	err := a.bodies.decode(x, &body)
	return apiv1.Revoke{Whose: apiv1.Whose{JTI: string(body.JTI), Subject: string(body.Subject), ClientID: string(body.ClientID)}, TTL: body.TTL}, err
}

func (a *api) revoke(x *exchange) error {
	r, err := a.readRevoke(x)
	if err != nil {
		return err
	}
	name, err := revocationName(r.Whose)
	if err != nil {
		return err
	}
	ttl, err := parseTTL(r.TTL)
	if err != nil {
		return err
	}
	until := time.Now().Add(ttl)
	if err := a.config.Revocations.Set(x.r.Context(), name, until); err != nil {
		return err
	}
	return x.send(http.StatusCreated, revocation(name, until))
}

func (a *api) endRevocation(x *exchange) error {
	whose := apiv1.Whose{JTI: x.text("jti"), Subject: x.text("subject"), ClientID: x.text("clientId")}
	if x.r.ContentLength != 0 && whose == (apiv1.Whose{}) {
		r, err := a.readRevoke(x)
		if err != nil {
			return err
		}
		whose = r.Whose
	}
	name, err := revocationName(whose)
	if err != nil {
		return err
	}
	return a.unrevoke(x, name)
}

func (a *api) unrevoke(x *exchange, name string) error {
	all, err := a.config.Revocations.All(x.r.Context())
	if err != nil {
		return err
	}
	if _, known := all[name]; !known {
		return problem(http.StatusNotFound, "there is no such revocation; GET the revocations")
	}
	return a.config.Revocations.Set(x.r.Context(), name, time.Time{})
}
