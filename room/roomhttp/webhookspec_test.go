package roomhttp

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/webhook"
)

func TestWebhookPayloadsAreDescribed(t *testing.T) {
	x := start(t)
	var spec struct {
		Webhooks map[string]struct {
			Post struct{ RequestBody json.RawMessage }
		}
		Components struct {
			Schemas map[string]struct {
				Properties map[string]struct{ Enum []string }
			}
		}
	}
	x.get("/v1/openapi.json").decode(&spec)
	page, schemas := x.get("/v1/docs").body, spec.Components.Schemas
	for _, kind := range append(slices.Clone(webhook.Kinds), webhook.Tested) {
		name := string(kind)
		if !strings.Contains(string(spec.Webhooks[name].Post.RequestBody), `schemas/Payload"`) || !slices.Contains(schemas["Payload"].Properties["type"].Enum, name) || !strings.Contains(page, name) {
			t.Errorf("%s is not described", name)
		}
		body, err := (&webhook.Event{Notice: room.Notice{Kind: kind}, Refused: &webhook.Refusals{Count: 1, Reason: "r"}}).Payload()
		var sent struct{ Data map[string]any }
		if err != nil || json.Unmarshal(body, &sent) != nil {
			t.Fatalf("%s: %v", body, err)
		}
		for member := range sent.Data {
			if _, ok := schemas["PayloadData"].Properties[member]; !ok {
				t.Errorf("%s has the member %s, which is not described", name, member)
			}
		}
	}
}
