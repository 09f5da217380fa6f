package load

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"syscall"

	"github.com/weftsync/weft/internal/wire/canvas"
)

// reason maps a network error to a short text that contains no token.
func reason(err error) string {
	var timeout net.Error
	refusal, refused := errors.AsType[*canvas.Refusal](err)
	switch {
	case refused:
		return explain(refusal)
	case errors.As(err, new(tls.RecordHeaderError)):
		return "the server does not speak TLS; use ws://"
	case errors.Is(err, context.Canceled):
		return "interrupted"
	case errors.Is(err, syscall.ECONNREFUSED):
		return "connection refused"
	case errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		return "connection reset"
	case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE):
		return "too many open files"
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return "no free port"
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return "connection ended"
	case errors.Is(err, errFrame):
		return "malformed frame"
	case errors.As(err, &timeout) && timeout.Timeout():
		return "timeout"
	}
	return "failed"
}

// explain ends with the status, so that a report's count does not read as part of the server's text.
func explain(r *canvas.Refusal) string {
	text := r.Text
	switch {
	case r.Reason == "": // not Weft's text, so it may quote the token
		text = "no WebSocket; check that --url leads to the client address of a ready node"
	case r.Status == http.StatusUnauthorized:
		text += "; check WEFT_AUTH_JWT_SECRET or --token"
	}
	return fmt.Sprintf("%s (%d %s)", text, r.Status, http.StatusText(r.Status))
}
