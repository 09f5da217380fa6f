package canvas

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/gobwas/ws"
)

// OverloadedText occurs in the text of a refusal that is due to overload. Limits have the same reason, but other texts.
const OverloadedText = "server is overloaded"

// DialWithRetry is [Dial], but retries while the server is overloaded, as any server may be on a busy machine.
func DialWithRetry(ctx context.Context, url string) (*Conn, error) {
	return DialWithHeader(ctx, url, nil)
}

// DialWithHeader is [DialWithRetry] with further headers in the request.
func DialWithHeader(ctx context.Context, url string, header http.Header) (conn *Conn, err error) {
	err = retryWhileOverloaded(ctx, func() (err error) {
		conn, err = dial(ctx, url, header)
		return err
	})
	return conn, err
}

// DialRawWithRetry is [DialWithRetry] for a caller that reads and writes frames itself. Unless early is nil, it holds
// frames that arrived with the handshake. An error other than a [Refusal] may quote the URL.
func DialRawWithRetry(ctx context.Context, dialer ws.Dialer, url string) (conn net.Conn, early *bufio.Reader, err error) {
	err = retryWhileOverloaded(ctx, func() (err error) {
		conn, early, err = dialRaw(ctx, dialer, url)
		return err
	})
	return conn, early, err
}

func dialRaw(ctx context.Context, dialer ws.Dialer, url string) (net.Conn, *bufio.Reader, error) {
	var refusal *Refusal
	dialer.OnStatusError = func(status int, _ []byte, response io.Reader) {
		refusal = &Refusal{Status: status}
		const maxResponse = 64 << 10
		//nolint:bodyclose // the dialer closes the connection
		if answer, err := http.ReadResponse(bufio.NewReader(io.LimitReader(response, maxResponse)), nil); err == nil {
			refusal = refusalOf(answer)
		}
	}
	conn, early, _, err := dialer.Dial(ctx, url)
	if refusal != nil {
		return nil, nil, refusal
	}
	return conn, early, err
}

// retryWhileOverloaded returns the last refusal if ctx ends first. It backs off, so that it adds little to the load.
func retryWhileOverloaded(ctx context.Context, dial func() error) error {
	var last error
	for pause := 100 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		err := dial()
		if err != nil && last != nil && hasEnded(ctx) {
			return last
		}
		refusal, refused := errors.AsType[*Refusal](err)
		if !refused || !strings.Contains(refusal.Text, OverloadedText) {
			return err
		}
		last = err
		select {
		case <-ctx.Done():
			return err
		case <-time.After(pause):
		}
	}
}

// hasEnded also reads the clock, since a socket may notice a deadline before its context does.
func hasEnded(ctx context.Context) bool {
	deadline, limited := ctx.Deadline()
	return ctx.Err() != nil || limited && time.Until(deadline) <= 0
}
