// Package webhook authorizes clients by calling an HTTP endpoint of the application.
package webhook

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/authz/internal/call"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/text/jsonvalue"
	"github.com/weftsync/weft/internal/text/naming"
	"github.com/weftsync/weft/room"
)

// Config configures an [Authorizer].
type Config struct {
	// URL is the http or https URL to call. It is never printed, so its user information or query
	// may contain credentials.
	URL string
	// Timeout bounds the total time for queueing, the call and the retry. Zero means 5 seconds.
	Timeout time.Duration
	// MaxInFlight bounds the number of concurrent calls; others wait. Existing sessions go first,
	// and addresses are served round-robin. Zero means 64.
	MaxInFlight int
	// ForwardHeaders names the headers to forward from the client's request, such as "Cookie" or
	// "X-Forwarded-For". Whether they can be trusted depends on the proxy in front of the server.
	ForwardHeaders []string
	// Transport carries the calls; nil means a copy of http.DefaultTransport.
	// Close closes its idle connections.
	Transport http.RoundTripper
}

const (
	defaultWebhookTimeout  = 5 * time.Second
	defaultWebhookInFlight = 64
	webhookMaxBytes        = 64 << 10
	webhookRetryDelay      = 100 * time.Millisecond
	// minQuotable is the minimum length in bytes of a token that is searched for in a reason. A
	// shorter one is no secret, and may be a word like "token".
	minQuotable = 8
)

// Authorizer is an [authz.Authorizer] that calls an HTTP endpoint. It posts
//
//	{"roomId":"…","clientId":"…","sessionId":"…","token":"…","refresh":false,
//	 "request":{"remoteAddress":"192.0.2.1:4711","origin":"https://…","path":"/…",
//	 "headers":{"Cookie":["…"]}}}
//
// where "refresh" is true if an existing session has sent a new token, and "request" is present
// only at connect. The response may be at most 64 KiB:
//
//   - Any 2xx with {"permissions":"readonly" or "readwrite", "metadata":any JSON, "expiresAt":Unix
//     seconds} is a grant. The last two fields are optional, as are "subject", "role" and the
//     object "claims"; see [room.Grant].
//   - 401 (invalid token: [authz.BadToken]) and 403 (valid token without access to this room:
//     [authz.Refused]) are refusals. If the body is {"reason":"…"} and the reason does not quote
//     the token, it is sent to the client, truncated to MaxReason bytes.
//
// Anything else is an error whose details are hidden from the client. Redirects are not followed. A
// 5xx response or a broken connection is retried once, so the endpoint may receive the same request
// twice.
type Authorizer struct {
	url     call.Endpoint
	client  *http.Client
	timeout time.Duration
	headers []string
	limit   *flow.Limit
}

// Validate returns a [room.ConfigError] if the configuration is invalid. It does not contact the
// endpoint. [New] calls it.
func (cfg Config) Validate() error {
	_, err := cfg.check()
	return err
}

func (cfg Config) check() (call.Endpoint, error) {
	for _, name := range cfg.ForwardHeaders {
		if !isHeaderName(strings.TrimSpace(name)) {
			return call.Endpoint{}, &room.ConfigError{Field: "webhook.Config.ForwardHeaders", Problem: errors.New("has an invalid header name")}
		}
	}
	return call.ParseEndpoint("webhook.Config.URL", cfg.URL)
}

func isHeaderName(name string) bool {
	return name != "" && !strings.ContainsFunc(name, func(c rune) bool {
		return c != '-' && c != '_' && (c < '0' || c > '9') && (c < 'a' || c > 'z') && (c < 'A' || c > 'Z')
	})
}

// New returns an authorizer, or an error if the configuration is invalid.
func New(cfg Config) (*Authorizer, error) {
	url, err := cfg.check()
	if err != nil {
		return nil, err
	}
	w := &Authorizer{url: url, timeout: cmp.Or(max(0, cfg.Timeout), defaultWebhookTimeout)}
	slots := cmp.Or(max(0, cfg.MaxInFlight), defaultWebhookInFlight)
	w.limit = newLimit(slots)
	w.client = call.NewClient(cfg.Transport, slots)
	for _, name := range cfg.ForwardHeaders {
		w.headers = append(w.headers, http.CanonicalHeaderKey(strings.TrimSpace(name)))
	}
	return w, nil
}

// Close closes idle connections. It never fails, and calls in progress continue.
func (w *Authorizer) Close() error {
	w.client.CloseIdleConnections()
	return nil
}

type webhookPayload struct {
	RoomID    string          `json:"roomId"`
	ClientID  string          `json:"clientId"`
	SessionID string          `json:"sessionId,omitempty"`
	Token     string          `json:"token"`
	Refresh   bool            `json:"refresh"`
	Request   *webhookRequest `json:"request,omitempty"`
}

type webhookRequest struct {
	RemoteAddress string              `json:"remoteAddress"`
	Origin        string              `json:"origin"`
	Path          string              `json:"path"`
	Headers       map[string][]string `json:"headers,omitempty"`
}

// Authorize asks the endpoint.
func (w *Authorizer) Authorize(ctx context.Context, info authz.Info) (room.Grant, error) {
	grant, err := w.decide(ctx, info)
	return grant, call.AsOutage(err)
}

func (w *Authorizer) decide(ctx context.Context, info authz.Info) (room.Grant, error) {
	if err := authz.CheckToken(info.Token); err != nil {
		return room.Grant{}, err
	}
	// JSON would turn every invalid byte into the same character, and so let
	// a grant for one room open another.
	if !utf8.ValidString(info.RoomID) || !utf8.ValidString(info.ClientID) || !utf8.ValidString(info.Token) {
		return room.Grant{}, authz.Deny("roomId, clientId and token must be valid UTF-8")
	}
	ctx, cancel := context.WithTimeout(ctx, w.timeout)
	defer cancel()
	job := jobOf(info)
	if err := w.limit.Acquire(ctx, job); err != nil {
		return room.Grant{}, fmt.Errorf("authz: webhook %s: too many calls in progress: %w", w.url.Origin, err)
	}
	defer w.limit.Release(job)
	payloadJSON, err := w.payload(info).encode() // only now, since many calls may be queued
	if err != nil {
		return room.Grant{}, errors.New("authz: webhook request cannot be encoded")
	}
	status, response, err := w.post(ctx, payloadJSON)
	switch status {
	case http.StatusUnauthorized:
		return room.Grant{}, webhookDenied(authz.BadToken, response, info.Token)
	case http.StatusForbidden:
		return room.Grant{}, webhookDenied(authz.Refused, response, info.Token)
	}
	if err != nil {
		return room.Grant{}, fmt.Errorf("authz: webhook %s: %w", w.url.Origin, err)
	}
	if status < 200 || status > 299 {
		return room.Grant{}, fmt.Errorf("authz: webhook %s: answered with status %d", w.url.Origin, status)
	}
	g, err := webhookGrant(response)
	if err != nil {
		return room.Grant{}, fmt.Errorf("authz: webhook %s: %w", w.url.Origin, err)
	}
	return g, nil
}

// DecidedBy returns the inputs, besides the token and the room, that a refusal may depend on; see
// [authz.RememberRefusals].
func (w *Authorizer) DecidedBy(info authz.Info) []string {
	if info.Request == nil {
		return nil
	}
	var values []string
	for _, name := range w.headers {
		values = append(values, name)
		values = append(values, forwarded(info.Request, name)...)
	}
	return values
}

// forwarded returns the values of a forwarded header.
func forwarded(r *http.Request, name string) []string {
	if name == "Host" && r.Host != "" { // net/http stores it separately
		return []string{r.Host}
	}
	return r.Header[name]
}

func (w *Authorizer) payload(info authz.Info) webhookPayload {
	q := webhookPayload{RoomID: info.RoomID, ClientID: info.ClientID, Token: info.Token, SessionID: info.SessionID, Refresh: info.Refresh}
	r := info.Request
	if r == nil {
		return q
	}
	q.Request = &webhookRequest{RemoteAddress: r.RemoteAddr, Origin: r.Header.Get("Origin")}
	if r.URL != nil {
		q.Request.Path = r.URL.Path // without the query, which holds the token
	}
	for _, name := range w.headers {
		values := forwarded(r, name)
		if len(values) == 0 {
			continue
		}
		if q.Request.Headers == nil {
			q.Request.Headers = make(map[string][]string, len(w.headers))
		}
		q.Request.Headers[name] = values
	}
	return q
}

// encode marshals the question as JSON. HTML escaping is unnecessary here and could make untrusted
// input six times as long.
func (q webhookPayload) encode() ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(q)
	return b.Bytes(), err
}

// post sends the question, retrying once if there is no response or a 5xx.
func (w *Authorizer) post(ctx context.Context, payloadJSON []byte) (status int, response []byte, err error) {
	for try := 1; ; try++ {
		req, reqErr := http.NewRequestWithContext(ctx, http.MethodPost, w.url.Raw, bytes.NewReader(payloadJSON))
		if reqErr != nil {
			return 0, nil, errors.New("request cannot be made")
		}
		req.Header.Set("Content-Type", "application/json")
		req.Header.Set("Accept", "application/json")
		status, response, err = call.Do(w.client, req, webhookMaxBytes)
		broken := err != nil && !errors.Is(err, call.ErrTooLarge)
		if try == 2 || ctx.Err() != nil || !broken && status < 500 {
			return status, response, err
		}
		if !flow.Sleep(ctx, webhookRetryDelay, nil) {
			return status, response, err
		}
	}
}

func webhookDenied(kind authz.Kind, response []byte, token string) error {
	var body struct {
		Reason string `json:"reason"`
	}
	_ = json.Unmarshal(response, &body) // on failure the default reason is used
	err := authz.DenyAs(kind, body.Reason)
	quotes := len(token) >= minQuotable && strings.Contains(body.Reason, token)
	if quotes || driver.ClientReason(err) == "" {
		return authz.DenyAs(kind, "access to this room was refused; sign in again or ask for access")
	}
	return err
}

// webhookGrant parses a 2xx response. Its errors never quote the body.
func webhookGrant(response []byte) (room.Grant, error) {
	var body struct {
		Permissions room.Permission `json:"permissions"`
		Metadata    json.RawMessage `json:"metadata"`
		ExpiresAt   json.RawMessage `json:"expiresAt"`
		Subject     json.RawMessage `json:"subject"`
		Role        json.RawMessage `json:"role"`
		Claims      json.RawMessage `json:"claims"`
	}
	if json.Unmarshal(response, &body) != nil {
		return room.Grant{}, errors.New("answer is not a JSON object with permissions")
	}
	if !body.Permissions.Valid() {
		return room.Grant{}, errors.New(`answer's permissions must be "readonly" or "readwrite"`)
	}
	g := room.Grant{Permission: body.Permissions, Metadata: call.NotNull(body.Metadata)}
	g.Role, g.Roles = naming.RoleInJSON(body.Role)
	if bytes.HasPrefix(body.Claims, []byte("{")) {
		g.Claims = body.Claims
	}
	g.Subject, _ = jsonvalue.IDText(body.Subject) // as in a JWT, only a string or a number counts
	if raw := call.NotNull(body.ExpiresAt); raw != nil {
		expires, ok := call.UnixSeconds(raw)
		if !ok || expires.Unix() <= 0 {
			return room.Grant{}, errors.New("answer's expiresAt must be a time in Unix seconds")
		}
		g.Expires = expires
	}
	return g, nil
}
