package main

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"runtime/debug"

	"github.com/weftsync/weft/wsconn"
)

// publicHandler routes WebSocket upgrades on any path to sockets, and everything else to page. If
// page is nil, sockets answers stray requests with an explanation.
func publicHandler(sockets, page http.Handler, log *slog.Logger) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer reportPanic(log)
		if page == nil || wsconn.IsUpgrade(r) {
			sockets.ServeHTTP(w, r)
			return
		}
		page.ServeHTTP(w, r)
	})
}

const stackKey = "stack"

// reportPanic logs where a handler panicked and lets net/http close the connection. It omits the
// panic message, which may quote the request.
func reportPanic(log *slog.Logger) {
	p := recover()
	if p == nil {
		return
	}
	if err, ok := p.(error); !ok || !errors.Is(err, http.ErrAbortHandler) {
		log.Error("a request handler panicked; its connection was closed", "panic", fmt.Sprintf("%T", p), stackKey, string(debug.Stack()))
	}
	panic(http.ErrAbortHandler)
}
