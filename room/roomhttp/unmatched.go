package roomhttp

import (
	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
)

func (x *exchange) shownUnmatched(all []history.Unmatched) (shown []apiv1.Unmatched) {
	reads := x.may(RoomsRead, x.room) == nil
	for _, u := range all {
		if u.Near == nil || !reads {
			u.Near, u.NearKind = []string{}, u.Kind
		}
		shown = append(shown, apiv1.Unmatched(u))
	}
	return shown
}

// unmatched explains an empty result. It is only advice, so a failure gives none.
func (x *exchange) unmatched(h *history.History, q history.Query) []apiv1.Unmatched {
	all, _ := h.Unmatched(x.r.Context(), x.room, q)
	return x.shownUnmatched(all)
}

// unmatchedKeys returns the keys of a restore that neither the room nor the earlier document has. It is
// only advice, so a failure gives none.
func (a *api) unmatchedKeys(x *exchange, at history.Moment, r room.Restore) []apiv1.Unmatched {
	if r.Keys == nil {
		return nil
	}
	missing := r.Keys
	unmatchedIn := func(s *room.Snapshot, free func(), err error) (all []history.Unmatched) {
		defer free()
		if err == nil {
			all = history.UnmatchedKeys(missing, s)
		}
		missing = nil
		for _, u := range all {
			missing = append(missing, u.Name)
		}
		return all
	}
	// One document is held at a time, since callers that wait for memory while they have some could block each other.
	var all []history.Unmatched
	if at.IsZero() {
		all = unmatchedIn(r.Document, func() {}, nil)
	} else {
		all = unmatchedIn(a.documentAt(x, at))
	}
	if all == nil {
		return nil
	}
	info, err := a.config.Host.Info(x.r.Context(), x.room)
	if err != nil { // the room is deleted
		return x.shownUnmatched(all)
	}
	nearThen := map[string][]string{}
	for _, u := range all {
		nearThen[u.Name] = u.Near
	}
	all = unmatchedIn(a.document(x, info))
	for i, u := range all {
		if then := nearThen[u.Name]; then != nil {
			all[i].Near = then
		}
	}
	return x.shownUnmatched(all)
}
