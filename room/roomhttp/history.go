package roomhttp

import (
	"context"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/text/jsonvalue"
	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
)

// historyErrors are the statuses of an operation that takes a moment.
var historyErrors = []int{http.StatusNotFound, http.StatusGone, http.StatusNotImplemented}

func (a *api) historyOperations() []operation {
	return []operation{
		{
			method: "GET", path: "/v1/rooms/{room}/history", id: "listHistory", scope: RoomsRead,
			summary: "Lists who changed what, newest first, even if the room is deleted. A page may be short although more follows.",
			params: []*huma.Param{
				momentQuery("from", "Only changes at this moment or later. "+momentDoc),
				momentQuery("to", "Only changes up to and including this moment."),
				query("subject", "string", "Only changes by this token subject or API key, or on behalf of this subject."),
				query("clientId", "string", "Only changes by this client."),
				query("key", "string", "Only items that touched the component with this key, or the entity with this id."),
				query("after", "string", "`next` from the previous page. The other parameters must stay the same."),
				limitParam,
			},
			status: http.StatusOK, responseBody: asJSON(apiv1.History{}), errors: historyErrors,
			do: a.listHistory,
		},
		{
			method: "POST", path: "/v1/rooms/{room}/revert", id: "revertChanges", scope: RoomsEdit,
			summary:     "Undoes what one author or several did in a span, as one new change, and keeps every later change by others. With the scope `rooms:edit`, the changes must be the key's own.",
			params:      conditionHeaders,
			requestBody: asJSON(apiv1.Revert{}),
			status:      http.StatusOK, responseBody: asJSON(apiv1.Reverted{}),
			errors:      append([]int{http.StatusInsufficientStorage}, historyErrors...),
			conditional: true, keys: storedByRoom, do: a.revertChanges,
		},
	}
}

// readWithinBudget reads something whose size is known only afterwards. If there is no memory for it, it is
// dropped, and read again once there is. It counts as memory in use until free is called, even on error.
func readWithinBudget[T any](a *api, x *exchange, read func() (T, error), size func(T) int) (result T, free func(), err error) {
	claim := a.bodies.begin(x, budget.BodySending)
	first, err := read()
	if err != nil {
		return result, claim.free, err
	}
	n := size(first)
	atOnce, cancel := context.WithCancel(x.r.Context())
	if cancel(); n <= smallBody || claim.acquire(atOnce, n) == nil {
		return first, claim.free, nil
	}
	if err = claim.grow(int64(n)); err == nil {
		result, err = read()
	}
	return result, claim.free, err
}

// documentAt is like [api.document], for an earlier moment.
func (a *api) documentAt(x *exchange, at history.Moment, keys ...string) (s *room.Snapshot, free func(), err error) {
	h, err := a.config.Host.History()
	if err != nil {
		return nil, func() {}, err
	}
	return readWithinBudget(a, x, func() (*room.Snapshot, error) { return h.Document(x.r.Context(), x.room, at, keys...) }, (*room.Snapshot).Size)
}

func (a *api) listHistory(x *exchange) (err error) {
	if err := x.single("from", "to", "subject", "clientId", "key", "after", "limit"); err != nil {
		return err
	}
	q := history.Query{Subject: x.text("subject"), Client: x.text("clientId"), Key: x.text("key"), After: x.text("after")}
	if q.Span, err = spanOf(apiv1.Moment(x.text("from")), apiv1.Moment(x.text("to"))); err != nil {
		return err
	}
	if q.Limit, err = x.limit(); err != nil {
		return err
	}
	h, err := a.config.Host.History()
	if err != nil {
		return err
	}
	listing, free, err := readWithinBudget(a, x, func() (history.Page, error) { return h.List(x.r.Context(), x.room, q) }, listingSize)
	defer free()
	if err != nil {
		return err
	}
	shown := apiv1.History{Items: []apiv1.HistoryItem{}, Next: unlessEmpty(listing.Next), Oldest: apiv1.Point(listing.Oldest), Latest: apiv1.Point(listing.Latest)}
	if len(listing.Items) == 0 && listing.Next == "" {
		shown.Unmatched = x.unmatched(h, q)
	}
	for _, i := range listing.Items {
		shown.Items = append(shown.Items, apiv1.HistoryItem{
			Kind: i.Kind, From: i.From, To: i.To, StartedAt: i.StartedAt, EndedAt: i.EndedAt,
			ClientID: i.Client, Subject: unlessEmpty(i.Subject), OnBehalfOf: unlessEmpty(i.OnBehalfOf), Created: i.Created, Changed: i.Changed, Deleted: i.Deleted,
			Entities: apiv1.Entities(i.Entities), TransientEntities: i.TransientEntities,
		})
	}
	return x.send(http.StatusOK, shown)
}

// listingSize is roughly the size of a listing as JSON.
func listingSize(p history.Page) (n int) {
	for _, i := range p.Items {
		n += 256 + len(i.Client) + len(i.Subject) + len(i.OnBehalfOf)
	}
	return n
}

func unlessEmpty(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

// revertBody is a [Revert] in which ids may be numbers too.
type revertBody struct {
	apiv1.Revert
	Subject  jsonvalue.ID `json:"subject"`
	ClientID jsonvalue.ID `json:"clientId"`
	Authors  []struct {
		Subject  jsonvalue.ID `json:"subject"`
		ClientID jsonvalue.ID `json:"clientId"`
	} `json:"authors"`
}

// maxAuthors bounds the authors of a revert, and maxSearched those for whom the history is searched for near names.
const maxAuthors, maxSearched = 1000, 10

func (b *revertBody) authors() (all []history.Author, err error) {
	switch single := b.Subject != "" || b.ClientID != ""; {
	case single && len(b.Authors) > 0:
		return nil, problem(http.StatusBadRequest, "authors cannot be combined with subject or clientId; put every author into authors")
	case single:
		return []history.Author{{Subject: string(b.Subject), Client: string(b.ClientID)}}, nil
	case len(b.Authors) == 0:
		return nil, problem(http.StatusBadRequest, "subject or clientId is missing, or authors for several: whose changes to undo; GET the room's history to see the authors")
	case len(b.Authors) > maxAuthors:
		return nil, problem(http.StatusBadRequest, "authors may have %d items; to undo everybody's changes, restore the room", maxAuthors)
	}
	for i, a := range b.Authors {
		if a.Subject == "" && a.ClientID == "" {
			return nil, problem(http.StatusBadRequest, "/authors/%d names nobody; give it a subject or a clientId", i)
		}
		all = append(all, history.Author{Subject: string(a.Subject), Client: string(a.ClientID)})
	}
	return all, nil
}

func (a *api) revertChanges(x *exchange) error {
	text, free, err := a.bodies.read(x, smallBody)
	defer free()
	if err != nil {
		return err
	}
	var body revertBody
	if err := decodeStrictly(text, &body); err != nil {
		return err
	}
	x.dryRun = body.DryRun
	r := history.Revert{DryRun: body.DryRun}
	switch r.Span, err = spanOf(body.From, body.To); {
	case err != nil:
		return err
	case r.From.IsZero():
		return problem(http.StatusBadRequest, "from is missing: the timestamp or the time from which to undo changes")
	}
	authors, err := body.authors()
	if err != nil {
		return err
	}
	h, err := a.config.Host.History()
	if err != nil {
		return err
	}
	if !x.caller.May(RoomsWrite, x.room) {
		if r.Span, err = x.ownSpan(h, r.Span, authors); err != nil {
			return err
		}
	}
	r.Key, r.Body = x.idempotency(text)
	x.enableRepair()
	var done history.Reverted
	err = a.conditionally(x, func(must *int64) (err error) {
		r.If = must
		done, err = h.RevertAuthors(x.r.Context(), x.room, r, authors...)
		return err
	})
	if err != nil {
		return err
	}
	x.w.Header().Set("ETag", etag(done.Timestamp))
	shown := apiv1.Reverted{Restored: x.shownRestored(done.Restored), Skipped: append([]string{}, done.Skipped...)}
	if len(authors) == 1 && done.Created+done.Changed+done.Deleted+len(done.Skipped) == 0 {
		done.Absent = authors
	}
	if r.To.IsZero() && !r.DryRun && done.Created+done.Changed+done.Deleted > 0 {
		r.To = history.Timestamp(done.Timestamp - 1) // the revert itself is no match
	}
	var unmatched []apiv1.Unmatched
	for _, author := range done.Absent[:min(len(done.Absent), maxSearched)] {
		unmatched = append(unmatched, x.unmatched(h, history.Query{Span: r.Span, Subject: author.Subject, Client: author.Client})...)
	}
	if unmatched != nil {
		shown.Unmatched = &unmatched
	}
	return x.send(http.StatusOK, shown)
}
