package roomhttp

import (
	"net/http"
	"slices"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/room/history"
)

// ownSpan returns an error unless all of the authors' changes in a span are the caller's own edits and reverts. It
// returns the span with an end in the past, so that no change can enter it after the check.
func (x *exchange) ownSpan(h *history.History, span history.Span, authors []history.Author) (history.Span, error) {
	q := history.Query{Span: span, Limit: 1000}
	for {
		listing, err := h.List(x.r.Context(), x.room, q)
		if err != nil {
			return span, err
		}
		if span.From.After(listing.Latest) {
			return span, problem(http.StatusBadRequest, "from is later than the room's last change, at timestamp %d, so there is nothing to undo", listing.Latest.Timestamp)
		}
		if q.After == "" && !span.To.Before(listing.Latest) {
			span.To = history.Timestamp(listing.Latest.Timestamp)
		}
		for _, item := range listing.Items {
			if isBy(item, authors) && !x.isOwnEdit(item) {
				return span, problem(http.StatusForbidden, "with the scope %s, a key reverts only its own edits, and the change at timestamp %d is not one of them; "+
					"name the subject %q, choose another span, or use a key with the scope %s", RoomsEdit, item.To, x.caller.ID(), RoomsWrite)
			}
		}
		if listing.Next == "" {
			return span, nil
		}
		q.After = listing.Next
	}
}

func isBy(item history.Item, authors []history.Author) bool {
	by := meta.Author{Subject: item.Subject, Client: item.Client, User: item.OnBehalfOf}
	return slices.ContainsFunc(authors, func(a history.Author) bool {
		return meta.Scope{Subject: a.Subject, Client: a.Client}.Names(by)
	})
}

// isOwnEdit leaves out what the key did while it had more rights, such as deleting the room.
func (x *exchange) isOwnEdit(item history.Item) bool {
	return item.Subject == x.caller.ID() && (item.Kind == "edit" || item.Kind == "revert")
}
