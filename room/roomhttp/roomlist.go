package roomhttp

import (
	"iter"
	"net/http"
	"slices"
	"strings"

	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/room"
)

var prefixParam = query("prefix", "string", "Only rooms whose ids begin with this prefix.")

func (a *api) listRooms(x *exchange) error {
	limit, err := x.limit()
	if err != nil {
		return err
	}
	deleted, err := x.boolean("deleted")
	if err != nil {
		return err
	}
	listing := apiv1.List[apiv1.Room]{Items: []apiv1.Room{}}
	o := room.ListOptions{Prefix: x.text("prefix"), After: x.text("after"), Limit: limit + 1, Deleted: deleted}
	for rooms, err := range a.permittedRooms(x, o) {
		if err != nil {
			return err
		}
		for _, r := range rooms {
			if len(listing.Items) == limit {
				listing.Next = &listing.Items[limit-1].ID
				return x.send(http.StatusOK, listing)
			}
			listing.Items = append(listing.Items, a.shown(r))
		}
	}
	return x.send(http.StatusOK, listing)
}

// permittedRooms yields the rooms that the caller may read, in order, and at most o.Limit at a time. An error ends the sequence.
func (a *api) permittedRooms(x *exchange, o room.ListOptions) iter.Seq2[[]room.Info, error] {
	return func(yield func([]room.Info, error) bool) {
		for _, o.Prefix = range x.prefixes(o.Prefix) {
			for more := true; more; {
				rooms, hasMore, err := a.config.Host.List(x.r.Context(), o)
				if more = hasMore && len(rooms) > 0; more {
					o.After = rooms[len(rooms)-1].ID
				}
				rooms = slices.DeleteFunc(rooms, func(r room.Info) bool { return !x.caller.May(RoomsRead, r.ID) })
				if !yield(rooms, err) || err != nil {
					return
				}
			}
		}
	}
}

// prefixes returns sorted, non-overlapping prefixes that cover the rooms the caller may see whose
// ids start with asked.
func (x *exchange) prefixes(asked string) (list []string) {
	narrow, ok := x.caller.(Narrow)
	if !ok {
		return []string{asked}
	}
	for _, p := range slices.Sorted(slices.Values(narrow.RoomPrefixes())) {
		if strings.HasPrefix(asked, p) {
			return []string{asked}
		}
		if strings.HasPrefix(p, asked) && (len(list) == 0 || !strings.HasPrefix(p, list[len(list)-1])) {
			list = append(list, p)
		}
	}
	return list
}
