// Package bucket has what the backends for S3, Google Cloud Storage and Azure Blob Storage share.
package bucket

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/weftsync/weft/internal/flow"
)

// maxThrottledAttempts bounds how often a request is sent to a store that answers 429.
const maxThrottledAttempts = 10

// RetryTransport is a transport that retries a request for which the store answers 429. Cloudflare R2 and Google take one
// write a second to each key, and refuse a faster one without applying it. A request with a body is retried only if it
// has GetBody.
type RetryTransport struct{ *http.Transport }

// RoundTrip implements [http.RoundTripper].
func (p RetryTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	for attempt := 1; ; attempt++ {
		reply, err := p.Transport.RoundTrip(r)
		if err != nil || reply.StatusCode != http.StatusTooManyRequests || attempt == maxThrottledAttempts || r.ContentLength != 0 && r.GetBody == nil {
			return reply, err
		}
		_, _ = io.CopyN(io.Discard, reply.Body, maxErrorBytes) // only so that the connection can be used again
		reply.Body.Close()
		if !flow.Sleep(r.Context(), time.Second+rand.N(200*time.Millisecond), nil) {
			return nil, fmt.Errorf("the store asks for fewer requests (429): %w", r.Context().Err())
		}
		if r.ContentLength != 0 {
			r = r.Clone(r.Context())
			if r.Body, err = r.GetBody(); err != nil {
				return nil, err
			}
		}
	}
}

// maxErrorBytes bounds what is read of a reply that is not a success.
const maxErrorBytes = 16 << 10
