package apiv1

// Replay selects the events to retry.
type Replay struct {
	Endpoint string `json:"endpoint,omitempty" doc:"The id of an endpoint; without it, all."`
	ID       string `json:"id,omitempty" doc:"The id of an event, as in its header webhook-id; without it, all."`
}

// Replayed reports how many events will be retried.
type Replayed struct {
	Replayed int `json:"replayed"`
}

// WebhookTest names the endpoint to send a test event to.
type WebhookTest struct {
	Endpoint string `json:"endpoint" doc:"The id of an endpoint."`
}
