package roomhttp

import (
	"errors"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/room/webhook"
)

func (a *api) webhookOperations() []operation {
	return []operation{
		{
			method: "GET", path: "/v1/webhooks", id: "listWebhooks", scope: Webhooks,
			summary: "Lists the webhook endpoints and their delivery status.",
			params:  []*huma.Param{query("after", "string", "Only endpoints after this one: `next` from the previous page."), limitParam},
			status:  http.StatusOK, responseBody: asJSON(apiv1.List[webhook.Status]{}),
			do: a.listWebhooks,
		},
		{
			method: "GET", path: "/v1/webhooks/failed", id: "listFailedWebhooks", scope: Webhooks,
			summary: "Lists events that failed because an endpoint did not accept them within a day. They are kept for a week.",
			params: []*huma.Param{
				query("endpoint", "string", "Only those for this endpoint, by its id."),
				query("after", "string", "`next` from the previous page."), limitParam,
			},
			status: http.StatusOK, responseBody: asJSON(apiv1.List[webhook.Failure]{}), errors: []int{http.StatusNotFound},
			do: a.listFailedWebhooks,
		},
		{
			method: "POST", path: "/v1/webhooks/replay", id: "replayWebhooks", scope: Webhooks,
			summary:     "Retries failed events: all of them, those for one endpoint, or a single event.",
			requestBody: asJSON(apiv1.Replay{}),
			status:      http.StatusOK, responseBody: asJSON(apiv1.Replayed{}), errors: []int{http.StatusNotFound},
			do: a.replayWebhooks,
		},
		{
			method: "POST", path: "/v1/webhooks/test", id: "testWebhook", scope: Webhooks,
			summary:     "Sends an event of the type webhook.test to an endpoint, once.",
			requestBody: asJSON(apiv1.WebhookTest{}),
			status:      http.StatusNoContent, errors: []int{http.StatusNotFound, http.StatusBadGateway},
			do: a.testWebhook,
		},
	}
}

func (a *api) listWebhooks(x *exchange) (err error) {
	var list []webhook.Status
	if a.config.Webhooks != nil {
		if list, err = a.config.Webhooks.List(x.r.Context()); err != nil {
			return err
		}
	}
	return sendListing(x, list, func(s webhook.Status) string { return s.ID })
}

// desk returns the [webhook.Desk], or an error if no webhooks are configured.
func (a *api) desk() (*webhook.Desk, error) {
	if a.config.Webhooks == nil {
		return nil, problem(http.StatusNotFound, "no webhook endpoint is configured; see docs/webhooks.md")
	}
	return a.config.Webhooks, nil
}

// mayManageWebhooks reports whether the caller may manage a room's webhooks.
func (x *exchange) mayManageWebhooks(room string) bool { return x.caller.May(Webhooks, room) }

func (a *api) listFailedWebhooks(x *exchange) error {
	desk, err := a.desk()
	if err != nil {
		return err
	}
	list, err := desk.Failed(x.r.Context(), webhook.Which{Endpoint: x.text("endpoint"), Rooms: x.mayManageWebhooks})
	if err != nil {
		return err
	}
	return sendListing(x, list, func(f webhook.Failure) string { return f.ID + " " + f.Endpoint })
}

func (a *api) replayWebhooks(x *exchange) error {
	var which apiv1.Replay
	desk, err := a.desk()
	if err == nil {
		err = a.bodies.decode(x, &which)
	}
	if err != nil {
		return err
	}
	n, err := desk.Replay(x.r.Context(), webhook.Which{Endpoint: which.Endpoint, ID: which.ID, Rooms: x.mayManageWebhooks})
	if err != nil {
		return err
	}
	if n == 0 && which.ID != "" {
		return problem(http.StatusNotFound, "no failed event has this id; GET /v1/webhooks/failed lists them")
	}
	return x.send(http.StatusOK, apiv1.Replayed{Replayed: n})
}

func (a *api) testWebhook(x *exchange) error {
	var which apiv1.WebhookTest
	desk, err := a.desk()
	if err == nil {
		err = a.bodies.decode(x, &which)
	}
	if err == nil {
		err = desk.Test(x.r.Context(), which.Endpoint)
	}
	if no, ok := errors.AsType[*webhook.NotTaken](err); ok {
		return problem(http.StatusBadGateway, "%s; check the endpoint's log", no.Error())
	}
	return err
}
