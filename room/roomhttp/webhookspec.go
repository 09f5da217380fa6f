package roomhttp

import (
	"net/http"
	"reflect"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/webhook"
)

// webhookEvents says when each event is sent, and which members its data has besides room and
// sequence.
var webhookEvents = []struct {
	kind          room.NoticeKind
	when, members string
}{
	{room.RoomCreated, "Someone has joined or created a room that did not exist.", "sessions"},
	{room.RoomOccupied, "The first session has joined.", "sessions"},
	{room.SessionJoined, "A session has joined.", "sessions sessionId clientId subject permissions role metadata"},
	{room.DocumentChanged, "The document has changed.", "from to authors moreAuthors"},
	{room.SessionLeft, "A session has left.", "sessions sessionId clientId subject permissions role metadata cause"},
	{room.RoomVacated, "The last session has left.", "sessions"},
	{room.RoomDeleted, "The application has deleted the room.", "sessions"},
	{webhook.SessionRefused, "Clients were refused.", "count clientId subject reason"},
	{webhook.Tested, "Someone has asked for a test event. Its room is empty.", "sessions"},
}

// describeWebhooks adds the requests that Weft sends to webhook endpoints to the spec.
func (a *api) describeWebhooks() {
	signed := []*huma.Param{
		header("webhook-id", "The event's id, the same on every attempt."),
		header("webhook-timestamp", "When this attempt was made, in Unix seconds."),
		header("webhook-signature", "A Standard Webhooks signature for each of the endpoint's secrets, separated by spaces."),
	}
	for _, p := range signed {
		p.Required = true
	}
	kinds := a.spec.Components.Schemas.Schema(reflect.TypeFor[webhook.Payload](), false, "").Properties["type"]
	a.spec.Webhooks = map[string]*huma.PathItem{}
	for _, e := range webhookEvents {
		kinds.Enum = append(kinds.Enum, string(e.kind))
		a.spec.Webhooks[string(e.kind)] = &huma.PathItem{Post: &huma.Operation{
			OperationID: string(e.kind), Method: http.MethodPost, Summary: e.when, Tags: []string{"webhooks"},
			Description: "Its data has `room`, `sequence`, `" + strings.ReplaceAll(e.members, " ", "`, `") + "`.",
			Security:    []map[string][]string{{}}, // it is signed, and carries no API key
			Parameters:  signed,
			RequestBody: &huma.RequestBody{Required: true, Content: a.content(asJSON(webhook.Payload{}), "")},
			Responses: map[string]*huma.Response{
				"2XX": {Description: "The event is accepted."},
				"410": {Description: "The endpoint wants no more events."},
				"default": {Description: "The event is sent again later.", Headers: map[string]*huma.Param{
					"Retry-After": {Description: "Pauses all events to the endpoint, up to a limit.", Schema: &huma.Schema{Type: "string"}},
				}},
			},
		}}
	}
}
