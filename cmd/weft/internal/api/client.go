// Package api is a client for Weft's HTTP API.
package api

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/wire/apiv1"
)

// Client talks to one node, which answers for all rooms in its cluster.
type Client struct {
	URL string // such as http://127.0.0.1:9090; empty if the server has no known address
	Key string // API key, if the server wants one
	// OnBehalfOf is the subject of the user for whom rooms are changed, if any.
	OnBehalfOf string
	// Repair means that a new room's document is repaired if it breaks the rules. Only a server with rules knows that.
	Repair bool
	// Progress, if set, lets any request that the server has refused be repeated for as long as the server makes progress.
	Progress *Progress
	// Waits, if set, explains why requests take long.
	Waits *Waits
	// OnParts, if set, is called before a room's document is written in several requests.
	OnParts func(room string)
}

// Request is an API request.
type Request struct {
	// ResponseHeader, if not nil, receives the response headers from [Client.JSON].
	ResponseHeader *http.Header

	Method string
	Path   string // after /v1, escaped: see [Path]
	Query  url.Values
	Header http.Header
	Body   []byte
	// Retry marks the request as safe to repeat, so it is retried if the server is busy.
	Retry bool
}

// Path escapes arbitrary elements and joins them into a path.
func Path(elements ...string) string {
	var b strings.Builder
	for _, e := range elements {
		e = url.PathEscape(e)
		if strings.Trim(e, ".") == "" { // dot segments would change the path
			e = strings.ReplaceAll(e, ".", "%2E")
		}
		b.WriteString("/" + e)
	}
	return b.String()
}

// ErrUnreachable is wrapped by errors that any other request would hit too: the server does not
// respond, does not serve the API, or rejects the key.
var ErrUnreachable = errors.New("the API cannot be used")

type unreachableError struct{ error }

func (unreachableError) Is(target error) bool { return target == ErrUnreachable }
func (u unreachableError) Unwrap() error      { return u.error }

// Problem is an error reported by the server.
type Problem struct {
	Status int    `json:"status"`
	Title  string `json:"title"`
	Detail string `json:"detail"`
	JSON   []byte `json:"-"` // the response body; nil if it was not a problem document

	maxRoomMemory int // see [apiv1.MaxRoomMemory]; 0 without that header
}

func (p *Problem) Error() string {
	if p.Detail == "" {
		return fmt.Sprintf("the server answers %d %s", p.Status, p.Title)
	}
	what, _, _ := strings.Cut(p.Detail, "; ") // the rest is advice for hand-written requests
	return what
}

// StatusOf returns the HTTP status with which the server has refused a request, or 0 for any other error.
func StatusOf(err error) int {
	if p, ok := errors.AsType[*Problem](err); ok {
		return p.Status
	}
	return 0
}

const (
	// maxAttempts limits the attempts against a busy server, and maxRetryDelay the delay between them.
	maxAttempts   = 5
	maxRetryDelay = 5 * time.Second
	// maxProblemBytes limits how much of an error response is read. One may list a thousand violations of the rules.
	maxProblemBytes = 4 << 20
)

// Do sends r and returns the response if it succeeded. The caller must close the body.
func (c *Client) Do(ctx context.Context, r Request) (*http.Response, error) {
	var refusal atomic.Pointer[Problem]
	defer c.explain(ctx, &refusal)()
	for try := 1; ; try++ {
		response, pause, err := c.attempt(ctx, r)
		c.Progress.note(r, err)
		mayRetry := r.Retry && try < maxAttempts || isRefusal(err) && c.Progress.continues()
		if pause == 0 || !mayRetry {
			return response, err
		}
		problem, _ := errors.AsType[*Problem](err)
		refusal.Store(problem)
		if !flow.Sleep(ctx, min(pause, maxRetryDelay), nil) {
			return nil, context.Cause(ctx)
		}
	}
}

// Monitor requests a path outside the API, such as /readyz, and returns the response whatever its status. The caller must
// close the body.
func (c *Client) Monitor(ctx context.Context, path string) (*http.Response, error) {
	return c.send(ctx, Request{Method: http.MethodGet}, path)
}

var errNoAddress = errors.New("the server's settings give its API no fixed port: set admin-listen or api-listen there, or use --api-url")

// send sends r to a path of the server.
func (c *Client) send(ctx context.Context, r Request, path string) (*http.Response, error) {
	if c.URL == "" {
		return nil, unreachableError{errNoAddress}
	}
	at := strings.TrimSuffix(c.URL, "/") + path
	if len(r.Query) > 0 {
		at += "?" + r.Query.Encode()
	}
	request, err := http.NewRequestWithContext(ctx, r.Method, at, bytes.NewReader(r.Body))
	if err != nil {
		return nil, unreachableError{errors.New("the API URL is invalid: expected a URL such as http://127.0.0.1:9090")}
	}
	maps.Copy(request.Header, r.Header)
	if r.Body != nil && request.Header.Get("Content-Type") == "" {
		request.Header.Set("Content-Type", "application/json")
	}
	if c.OnBehalfOf != "" {
		request.Header.Set("Weft-On-Behalf-Of", url.PathEscape(c.OnBehalfOf))
	}
	if c.Key != "" {
		request.Header.Set("Authorization", "Bearer "+c.Key)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if of, ok := errors.AsType[*url.Error](err); ok {
			err = of.Err // without the URL, which may hold a password
		}
		return nil, unreachableError{fmt.Errorf("the API at %s does not answer: check that weft is running there, or name the server with --config or --api-url: %w", c.displayURL(), err)}
	}
	return response, nil
}

// attempt makes one attempt. A nonzero pause means that a retry after that delay may succeed.
func (c *Client) attempt(ctx context.Context, r Request) (_ *http.Response, pause time.Duration, err error) {
	response, err := c.send(ctx, r, "/v1"+r.Path)
	if err != nil {
		return nil, 0, err
	}
	if response.StatusCode < 300 {
		return response, 0, nil
	}
	defer response.Body.Close()
	p := &Problem{}
	text, _ := io.ReadAll(io.LimitReader(response.Body, maxProblemBytes))
	known := json.Unmarshal(text, p) == nil && p.Status != 0
	if known {
		p.JSON = text
	}
	p.Status = response.StatusCode
	p.maxRoomMemory, _ = strconv.Atoi(response.Header.Get(apiv1.MaxRoomMemory))
	p.Title = cmp.Or(p.Title, http.StatusText(p.Status))
	switch {
	case p.Status == http.StatusNotModified:
	case p.Status == http.StatusServiceUnavailable || p.Status == http.StatusTooManyRequests || p.Status == http.StatusGatewayTimeout:
		seconds, _ := strconv.Atoi(response.Header.Get("Retry-After"))
		pause = time.Duration(max(1, seconds)) * time.Second
	case p.Status == http.StatusUnauthorized:
		return nil, 0, unreachableError{fmt.Errorf("%w: set --api-key or WEFT_API_KEY", p)}
	case !known:
		return nil, 0, unreachableError{fmt.Errorf("the server at %s is not the Weft API (use the admin address): %d %s", c.displayURL(), p.Status, p.Title)}
	}
	return nil, pause, p
}

// displayURL returns the server's address without credentials.
func (c *Client) displayURL() string {
	u, err := url.Parse(c.URL)
	if err != nil || u.Host == "" {
		return "the configured URL"
	}
	return u.Host
}

// JSON sends r and returns the response body. It also decodes the body if into is not nil.
func (c *Client) JSON(ctx context.Context, r Request, into any) (text []byte, err error) {
	response, err := c.Do(ctx, r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if r.ResponseHeader != nil {
		*r.ResponseHeader = response.Header
	}
	text, err = io.ReadAll(response.Body)
	if err != nil {
		return nil, unreachableError{fmt.Errorf("the response from the API at %s was interrupted: %w", c.displayURL(), err)}
	}
	if into != nil {
		if err := json.Unmarshal(text, into); err != nil {
			return text, unreachableError{fmt.Errorf("the server at %s is not the Weft API (use the admin address)", c.displayURL())}
		}
	}
	return text, nil
}
