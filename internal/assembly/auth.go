package assembly

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/internal/assembly/revoke"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// authWatch wraps an authorizer to count its results and track whether it is down.
type authWatch struct {
	authz.Authorizer
	results *prometheus.CounterVec
	failing atomic.Pointer[authFailure] // nil once it has made a decision again
}

type authFailure struct {
	since time.Time
	err   error
}

func watchAuthorizer(a authz.Authorizer, metrics prometheus.Registerer) (*authWatch, error) {
	w := &authWatch{Authorizer: a, results: prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "weft_authorizations_total", Help: "Authorizer results for clients that connected or sent a new token; failed means it could not decide.",
	}, []string{"result"})}
	for _, result := range []string{"granted", "refused", "failed"} {
		w.results.WithLabelValues(result)
	}
	return w, metrics.Register(w.results)
}

// Authorize calls the wrapped authorizer and records the result.
func (w *authWatch) Authorize(ctx context.Context, info authz.Info) (_ room.Grant, err error) {
	err = errPanicked // unless it returns
	defer func() { w.record(err) }()
	return w.Authorizer.Authorize(ctx, info)
}

var errPanicked = errors.New("it panicked")

func (w *authWatch) record(err error) {
	switch {
	case err == nil:
		w.results.WithLabelValues("granted").Inc()
	case errors.As(err, new(*authz.Denied)):
		w.results.WithLabelValues("refused").Inc()
	case errors.Is(err, context.Canceled): // the client disconnected
		return
	default:
		w.results.WithLabelValues("failed").Inc()
		now := &authFailure{since: time.Now(), err: err}
		if last := w.failing.Load(); last != nil {
			now.since = last.since
		}
		w.failing.Store(now)
		return
	}
	if w.failing.Load() != nil { // avoids write contention between CPUs
		w.failing.Store(nil)
	}
}

// problems returns one line if the authorizer is down. That is no reason to send clients elsewhere: existing sessions
// continue, and it is down for other nodes too.
func (w *authWatch) problems() []string {
	f := w.failing.Load()
	if f == nil {
		return nil
	}
	return []string{fmt.Sprintf("authorizer: failing since %s, so no new client can connect: %s", f.since.UTC().Format(time.RFC3339), shorttext.OneLine(f.err))}
}

// admission calls the node's authorizer, and refuses revoked clients.
type admission struct {
	node  *Node
	watch *authWatch
}

// Authorize implements [authz.Authorizer].
func (a admission) Authorize(ctx context.Context, info authz.Info) (room.Grant, error) {
	return a.node.revoked.Load().Authorizer(a.watch).Authorize(ctx, info)
}

// IgnoresContextValues tells package wsconn whether sockets must keep the contexts of their requests.
func (a admission) IgnoresContextValues() bool { return !a.node.KeepContextValues }

// CloseRevoked closes the socket of a client whose access was revoked.
var CloseRevoked = wire.PolicyViolation("access was revoked")

// UseRevocations reads a list, and then enforces it on clients. After a failure, [revoke.List.Run] retries and reports
// it.
func (n *Node) UseRevocations(ctx context.Context, revoked *revoke.List) {
	ctx, cancel := context.WithTimeout(ctx, n.Sockets.HandshakeTimeout)
	defer cancel()
	_, _ = revoked.All(ctx)
	n.revoked.Store(revoked)
}
