package roomhttp

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/room"
)

func (a *api) banOperations() []operation {
	return []operation{
		{
			method: "GET", path: "/v1/rooms/{room}/bans", id: "listBans", scope: Sessions,
			summary: "Lists the clients banned from a room.",
			params:  []*huma.Param{query("after", "string", "Only clients after this one: `next` from the previous page."), limitParam},
			status:  http.StatusOK, responseBody: asJSON(apiv1.List[apiv1.Ban]{}),
			do: a.listBans,
		},
		{
			method: "DELETE", path: "/v1/rooms/{room}/bans", id: "liftBans", scope: Sessions,
			summary: "Lifts all bans of clients in a room.",
			status:  http.StatusNoContent,
			do:      a.liftBans,
		},
		{
			method: "GET", path: "/v1/rooms/{room}/bans/{client}", id: "getBan", scope: Sessions,
			summary: "Returns when a client's ban from a room expires.",
			status:  http.StatusOK, responseBody: asJSON(apiv1.Ban{}), errors: []int{http.StatusNotFound},
			do: a.getBan,
		},
		{
			method: "PUT", path: "/v1/rooms/{room}/bans/{client}", id: "ban", scope: Sessions,
			summary:     "Bans a client from a room, whether or not it is connected, and replaces any ban that it has. To ban a person, ban the subject.",
			requestBody: asJSON(apiv1.Banning{}), status: http.StatusNoContent,
			do: a.setBan,
		},
		{
			method: "DELETE", path: "/v1/rooms/{room}/bans/{client}", id: "liftBan", scope: Sessions,
			summary: "Lifts a client's ban.",
			status:  http.StatusNoContent, errors: []int{http.StatusNotFound},
			do: a.liftBan,
		},
	}
}

func (a *api) setBan(x *exchange) error {
	client := x.r.PathValue("client")
	if err := checkID("the client's id", client); err != nil {
		return err
	}
	var b apiv1.Banning
	if err := a.bodies.decode(x, &b); err != nil {
		return err
	}
	ttl, err := parseTTL(b.TTL)
	if err != nil {
		return err
	}
	return a.config.Host.Ban(x.r.Context(), x.room, client, ttl, b.Reason)
}

// parseTTL reads how long a ban or a revocation lasts.
func parseTTL(text string) (time.Duration, error) {
	ttl, err := shorttext.ParseDuration(text)
	if err != nil || ttl <= 0 || ttl > maxBan {
		return 0, problem(http.StatusBadRequest, "ttl must be a duration such as 10m, 24h or 30d, and at most 10 years")
	}
	return ttl, nil
}

func (a *api) bans(x *exchange) ([]apiv1.Ban, error) {
	all, err := a.config.Host.Bans(x.r.Context(), x.room)
	list := make([]apiv1.Ban, len(all))
	for i, b := range all {
		list[i] = apiv1.Ban{ClientID: b.Client, Until: meta.FromClock(b.Until), Reason: b.Reason}
	}
	slices.SortFunc(list, func(a, b apiv1.Ban) int { return strings.Compare(a.ClientID, b.ClientID) })
	return list, err
}

// ban returns the ban of the client named in the path.
func (a *api) ban(x *exchange) (apiv1.Ban, error) {
	list, err := a.bans(x)
	if err != nil {
		return apiv1.Ban{}, err
	}
	at := slices.IndexFunc(list, func(b apiv1.Ban) bool { return b.ClientID == x.r.PathValue("client") })
	if at < 0 {
		return apiv1.Ban{}, problem(http.StatusNotFound, "the client is not banned from this room")
	}
	return list[at], nil
}

func (a *api) listBans(x *exchange) error {
	list, err := a.bans(x)
	if err != nil {
		return err
	}
	return sendListing(x, list, func(b apiv1.Ban) string { return b.ClientID })
}

func (a *api) getBan(x *exchange) error {
	b, err := a.ban(x)
	if err != nil {
		return err
	}
	return x.send(http.StatusOK, b)
}

func (a *api) liftBan(x *exchange) error {
	b, err := a.ban(x)
	if err != nil {
		return cmp.Or(a.flush(x), err)
	}
	return a.lift(x, b)
}

func (a *api) liftBans(x *exchange) error {
	list, err := a.bans(x)
	if err != nil {
		return err
	}
	return a.lift(x, list...)
}

func (a *api) lift(x *exchange, bans ...apiv1.Ban) error {
	for _, b := range bans {
		if err := a.config.Host.Ban(x.r.Context(), x.room, b.ClientID, 0, ""); err != nil {
			return err
		}
	}
	if len(bans) == 0 {
		return a.flush(x)
	}
	return nil
}

// flush saves a room in which there was no ban to lift, because the caller may be repeating a
// request whose save failed.
func (a *api) flush(x *exchange) error {
	if err := a.config.Host.Flush(x.r.Context(), x.room); err != nil {
		return fmt.Errorf("%w: %w", room.ErrNotSaved, err)
	}
	return nil
}
