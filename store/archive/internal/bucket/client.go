package bucket

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/store/archive"
)

const (
	// MaxListing bounds a reply that holds no object.
	MaxListing = 32 << 20
	// ListLimit is the most keys that one request asks for.
	ListLimit = 1000

	maxAttempts = 3
)

// Client calls a store's REST interface. It retries a request after a transient failure.
type Client struct {
	HTTP *http.Client
	// Authorize adds credentials to a request. It is nil if the store needs none.
	Authorize func(*http.Request) error
}

// NewClient returns a client without credentials.
func NewClient() *Client {
	return &Client{HTTP: &http.Client{
		Transport: RetryTransport{&http.Transport{
			Proxy: http.ProxyFromEnvironment, MaxIdleConnsPerHost: 64, IdleConnTimeout: time.Minute,
			TLSHandshakeTimeout: 10 * time.Second, ResponseHeaderTimeout: time.Minute,
		}},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
}

// Request is one call. If the body of a success has more than MaxBytes bytes, the error is [archive.ErrTooLarge].
type Request struct {
	Method, URL string
	Header      map[string]string
	Body        []byte
	MaxBytes    int64
}

// Reply is the store's last answer to a request.
type Reply struct {
	Status  int
	Header  http.Header
	Body    []byte
	retried bool // an earlier attempt may have taken effect
}

// OK reports whether the request succeeded.
func (r Reply) OK() bool { return r.Status/100 == 2 }

// Do returns an error only if there is no reply. No error contains the URL, which may hold a signature.
func (c *Client) Do(ctx context.Context, r Request) (Reply, error) {
	for attempt := 1; ; attempt++ {
		reply, err := c.send(ctx, r)
		reply.retried = attempt > 1
		passing := err != nil && !errors.Is(err, archive.ErrTooLarge) || reply.Status >= 500 || reply.Status == http.StatusRequestTimeout
		if !passing || attempt == maxAttempts {
			return reply, err
		}
		if !flow.Sleep(ctx, rand.N(100*time.Millisecond<<attempt), nil) {
			return Reply{}, ctx.Err()
		}
	}
}

func (c *Client) send(ctx context.Context, r Request) (Reply, error) {
	request, err := http.NewRequestWithContext(ctx, r.Method, r.URL, bytes.NewReader(r.Body))
	if err != nil {
		return Reply{}, errors.New("the store's endpoint is not a URL")
	}
	for name, value := range r.Header {
		request.Header.Set(name, value)
	}
	if c.Authorize != nil {
		if err := c.Authorize(request); err != nil {
			return Reply{}, err
		}
	}
	response, err := c.HTTP.Do(request)
	if err != nil {
		if e, ok := errors.AsType[*url.Error](err); ok {
			err = e.Err
		}
		return Reply{}, fmt.Errorf("the store cannot be reached: %w", err)
	}
	defer response.Body.Close()
	reply := Reply{Status: response.StatusCode, Header: response.Header}
	if !reply.OK() {
		reply.Body, err = io.ReadAll(io.LimitReader(response.Body, maxErrorBytes))
		return reply, err
	}
	if response.ContentLength > r.MaxBytes {
		return Reply{}, archive.ErrTooLarge
	}
	if reply.Body, err = io.ReadAll(io.LimitReader(response.Body, min(r.MaxBytes, math.MaxInt64-1)+1)); int64(len(reply.Body)) > r.MaxBytes {
		return Reply{}, archive.ErrTooLarge
	}
	return reply, err
}

// Refused returns the outcome of a write whose condition failed. The cause may be that an earlier attempt of the same
// write succeeded.
func Refused(ctx context.Context, b archive.Backend, reply Reply, key string, body []byte) (archive.Tag, error) {
	if !reply.retried {
		return "", archive.ErrConflict
	}
	if stored, tag, err := b.Get(ctx, key, int64(len(body))); err == nil && bytes.Equal(stored, body) {
		return tag, nil
	}
	return "", errors.New("a write got no clear reply, and the object has changed since")
}

// Tag returns the tag in a header of a reply.
func Tag(value string) (archive.Tag, error) {
	if value == "" {
		return "", fmt.Errorf("%w: the store did not say which version the object has: check the endpoint", archive.ErrUnfit)
	}
	return archive.Tag(value), nil
}

// ListSome returns up to size names that have a prefix, and the token for the next ones if there is one.
// It should begin at the name from, which may be empty, but may begin earlier.
type ListSome func(ctx context.Context, prefix, from, token string, size int) (names []string, next string, err error)

// List implements the method of [archive.Backend].
func (l Location) List(ctx context.Context, listSome ListSome, prefix, after string, limit int) (keys []string, err error) {
	from := ""
	if after != "" && after >= prefix {
		if !strings.HasPrefix(after, prefix) {
			return nil, nil
		}
		from = l.Name(after)
	}
	for token, last, size := "", "", min(limit, ListLimit-1)+1; len(keys) < limit; size = ListLimit {
		names, next, err := listSome(ctx, l.Name(prefix), from, token, size)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			key, ours := strings.CutPrefix(name, l.Name(""))
			if !ours || name <= last {
				return nil, fmt.Errorf("the store listed %q after %q, so a list could miss keys: use a store that lists in bytewise order", name, last)
			}
			if last = name; key > after && !strings.HasSuffix(key, "/") { // a console makes such names for folders
				keys = append(keys, key)
			}
		}
		if next == "" {
			break
		} else if next == token {
			return nil, errors.New("the store gave the same page of a list twice")
		}
		token = next
	}
	return keys[:min(len(keys), max(limit, 0))], nil
}
