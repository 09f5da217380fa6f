package roomhttp

import (
	"context"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/webhook"
)

func TestWebhooks(t *testing.T) {
	const secret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwMfKQ9r8GKYqr"
	got := make(chan string, 10)
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		got <- r.Header.Get("webhook-id")
		if r.URL.Path == "/bad" {
			w.WriteHeader(http.StatusTeapot)
		}
	}))
	defer endpoint.Close()
	queue, err := webhook.OpenFile(t.TempDir(), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer queue.Close()
	sender, err := webhook.NewSender(webhook.Config{AllowPrivate: true})
	if err != nil {
		t.Fatal(err)
	}
	good, bad := webhook.Endpoint{URL: endpoint.URL + "/good", Secret: secret}, webhook.Endpoint{URL: endpoint.URL + "/bad", Secret: secret}
	sender.SetEndpoints([]webhook.Endpoint{good, bad})
	if _, err := queue.Serve(t.Context(), []string{good.Name(), bad.Name()}); err != nil {
		t.Fatal(err)
	}
	var ids []string
	for n := range int64(3) {
		e := webhook.Event{Room: "r", Notice: room.Notice{Kind: room.RoomCreated, Sequence: n + 1}}
		ids = append(ids, e.ID())
		if err := queue.Park(t.Context(), good.Name(), webhook.Parked{Event: e, State: webhook.Failed, Tries: 9, Next: time.Now().Add(time.Hour), Error: "no"}); err != nil {
			t.Fatal(err)
		}
	}
	x := start(t, func(c *Config) {
		c.Webhooks = &webhook.Desk{Sender: sender, Queues: func() []webhook.Queue { return []webhook.Queue{queue} }}
	})
	var endpoints apiv1.List[webhook.Status]
	x.get("/v1/webhooks").decode(&endpoints)
	if len(endpoints.Items) != 2 || endpoints.Items[0].Failed+endpoints.Items[1].Failed != 3 || endpoints.Next != nil {
		t.Errorf("%+v", endpoints)
	}
	x.get("/v1/webhooks/failed?limit=2").is(200, `{"items":[{"id":"`+ids[0]+`","endpoint":"`+good.Name()+`","type":"room.created","room":"r","sequence":1,"time":"*","tries":9,"error":"no"},"*"],"next":"`+ids[1]+" "+good.Name()+`"}`)
	var rest apiv1.List[webhook.Failure]
	x.get("/v1/webhooks/failed?endpoint=" + good.Name() + "&after=" + ids[1] + "%20" + good.Name()).decode(&rest)
	if len(rest.Items) != 1 || rest.Items[0].ID != ids[2] {
		t.Errorf("%+v", rest)
	}
	x.get("/v1/webhooks/failed?endpoint=x").refused(404, "GET /v1/webhooks lists them")

	x.do("POST", "/v1/webhooks/test", `{"endpoint":"`+good.Name()+`"}`).is(204, "")
	x.do("POST", "/v1/webhooks/test", `{"endpoint":"`+bad.Name()+`"}`).refused(502, "418")
	x.do("POST", "/v1/webhooks/test", `{}`).refused(404, "no endpoint")
	<-got
	<-got

	ctx, cancel := context.WithCancel(t.Context())
	var task sync.WaitGroup
	task.Go(func() { sender.Deliver(ctx, queue, queue.Woken()) })
	defer task.Wait()
	defer cancel()
	x.do("POST", "/v1/webhooks/replay", `{"id":"`+ids[1]+`"}`).is(200, `{"replayed":1}`)
	if id := <-got; id != ids[1] {
		t.Errorf("%s was retried", id)
	}
	x.do("POST", "/v1/webhooks/replay", `{"id":"x"}`).refused(404, "no failed event")
	x.do("POST", "/v1/webhooks/replay", `{}`).is(200, `{"replayed":2}`)

	none := start(t)
	none.get("/v1/webhooks").is(200, `{"items":[],"next":null}`)
	none.get("/v1/webhooks/failed").refused(404, "docs/webhooks.md")
}
