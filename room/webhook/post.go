package webhook

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
)

// ErrPrivate is the error for an endpoint with a private address, unless [Config.AllowPrivate] is set.
var ErrPrivate = errors.New("its address is private, and webhook-allow-private is not set")

// notPublic lists the non-public ranges that package netip does not recognize.
var notPublic = []netip.Prefix{
	netip.MustParsePrefix("0.0.0.0/8"), netip.MustParsePrefix("100.64.0.0/10"), netip.MustParsePrefix("192.0.0.0/24"),
	netip.MustParsePrefix("198.18.0.0/15"), netip.MustParsePrefix("240.0.0.0/4"),
	// These embed an arbitrary IPv4 address.
	netip.MustParsePrefix("64:ff9b:1::/48"), netip.MustParsePrefix("2002::/16"), netip.MustParsePrefix("2001::/32"), netip.MustParsePrefix("::/96"),
	netip.MustParsePrefix("fec0::/10"),
}

// nat64 lists the NAT64 prefixes whose addresses end with the IPv4 address that they lead to. In the
// rest of 64:ff9b:1::/48, only the network's operator knows where that address is.
var nat64 = []netip.Prefix{netip.MustParsePrefix("64:ff9b::/96"), netip.MustParsePrefix("64:ff9b:1::/96")}

func isPublic(a netip.Addr) bool {
	a = a.Unmap().WithZone("")
	if slices.ContainsFunc(nat64, func(p netip.Prefix) bool { return p.Contains(a) }) {
		a = netip.AddrFrom4([4]byte(a.AsSlice()[12:]))
	}
	if !a.IsGlobalUnicast() || a.IsPrivate() { // loopback, link-local and multicast are not global
		return false
	}
	return !slices.ContainsFunc(notPublic, func(p netip.Prefix) bool { return p.Contains(a) })
}

// newClient returns a client that follows no redirects and uses no proxy, since either could reach
// an address that must not be dialed.
func newClient(allowPrivate bool, timeout time.Duration) *http.Client {
	dialer := &net.Dialer{Timeout: timeout}
	if !allowPrivate {
		// Check the address after name resolution, to prevent DNS rebinding.
		dialer.Control = func(_, address string, _ syscall.RawConn) error {
			if at, err := netip.ParseAddrPort(address); err != nil || !isPublic(at.Addr()) {
				return ErrPrivate
			}
			return nil
		}
	}
	return &http.Client{
		Timeout: timeout,
		Transport: &http.Transport{
			DialContext: dialer.DialContext, ForceAttemptHTTP2: true, MaxIdleConnsPerHost: maxConcurrentPosts,
			IdleConnTimeout: time.Minute, TLSHandshakeTimeout: timeout, MaxResponseHeaderBytes: 64 << 10,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// errGone: the endpoint wants no more events.
var errGone = errors.New("answered 410 Gone, which disables the endpoint")

// statusError is a response that rejects the event.
type statusError struct {
	status int
	pause  time.Duration // from Retry-After
}

func (a statusError) Error() string {
	return fmt.Sprintf("answered %d %s", a.status, http.StatusText(a.status))
}

// post sends an event once. The error explains the failure without quoting the URL.
func post(ctx context.Context, client *http.Client, e *Endpoint, event *Event) error {
	body, err := event.Payload()
	if err != nil {
		return err
	}
	now := time.Now()
	var signatures []string
	for _, secret := range strings.Fields(e.Secret) {
		signer, err := standardwebhooks.NewWebhook(secret)
		if err != nil {
			return errors.New("the secret cannot be used")
		}
		signature, err := signer.Sign(event.ID(), now, body)
		if err != nil {
			return errors.New("it cannot be signed")
		}
		signatures = append(signatures, signature)
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, e.URL, bytes.NewReader(body))
	if err != nil {
		return errors.New("the URL cannot be used")
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("User-Agent", "weft")
	r.Header.Set(standardwebhooks.HeaderWebhookID, event.ID())
	r.Header.Set(standardwebhooks.HeaderWebhookTimestamp, fmt.Sprint(now.Unix()))
	r.Header.Set(standardwebhooks.HeaderWebhookSignature, strings.Join(signatures, " "))
	answer, err := client.Do(r)
	if err != nil {
		return withoutURL(err)
	}
	defer answer.Body.Close()
	_, _ = io.Copy(io.Discard, io.LimitReader(answer.Body, maxResponseBytes)) // so that the connection can be used again
	switch {
	case answer.StatusCode == http.StatusGone:
		return errGone
	case answer.StatusCode < 200 || answer.StatusCode > 299:
		return statusError{answer.StatusCode, retryAfter(answer.Header)}
	}
	return nil
}

// maxResponseBytes is how many bytes of a response body are read and discarded.
const maxResponseBytes = 64 << 10

// withoutURL reduces a transport error to a form that does not quote the URL.
func withoutURL(err error) error {
	var op *net.OpError
	var cert *tls.CertificateVerificationError
	var timeout net.Error
	switch {
	case errors.Is(err, ErrPrivate):
		return ErrPrivate
	case errors.Is(err, context.Canceled):
		return context.Canceled
	case errors.As(err, &timeout) && timeout.Timeout():
		return errors.New("did not answer in time")
	case errors.As(err, &op):
		return op
	case errors.As(err, &cert):
		return cert
	}
	return errors.New("the connection broke")
}
