package server

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/authz/jwtauth"
	"github.com/weftsync/weft/authz/webhook"
	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/room"
)

// authorizer returns the configured authorizer, or one that admits everyone if none is configured.
// The settings are already validated. closeIt closes the authorizer.
func (s *server) authorizer(ctx context.Context) (a authz.Authorizer, closeIt func(), err error) {
	o := s.settings
	if o.Dev {
		return devAuthorizer{}, func() {}, nil
	}
	if o.Auth.Webhook.URL != "" {
		hook, err := webhook.New(o.Auth.Webhook)
		if err != nil {
			return nil, nil, err
		}
		return authz.RememberRefusals(hook, o.Auth.NegativeTTL), func() { _ = hook.Close() }, nil
	}
	config := o.Auth.JWT
	config.Logger = s.log
	if config.JWKSURL != "" {
		s.health.wait(errors.New("loading the key set that verifies tokens"))
	}
	jwt, err := jwtauth.New(ctx, config)
	if err != nil {
		return nil, nil, err
	}
	s.files.add(o.SecretFile, func(content []byte) error { return jwt.SetSecrets(settings.Secrets(content)...) })
	return authz.RememberRefusals(jwt, o.Auth.NegativeTTL), func() { _ = jwt.Close() }, nil
}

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
func (w *authWatch) Authorize(ctx context.Context, info authz.Info) (room.Grant, error) {
	grant, err := w.Authorizer.Authorize(ctx, info)
	var denied *authz.Denied
	switch {
	case err == nil:
		w.results.WithLabelValues("granted").Inc()
	case errors.As(err, &denied):
		w.results.WithLabelValues("refused").Inc()
	case errors.Is(err, context.Canceled): // the client disconnected
		return grant, err
	default:
		w.results.WithLabelValues("failed").Inc()
		now := &authFailure{since: time.Now(), err: err}
		if last := w.failing.Load(); last != nil {
			now.since = last.since
		}
		w.failing.Store(now)
		return grant, err
	}
	if w.failing.Load() != nil { // avoids write contention between CPUs
		w.failing.Store(nil)
	}
	return grant, err
}

// troubles returns one line if the authorizer is down. That is no reason to send clients elsewhere:
// existing sessions continue, and it is down for other nodes too.
func (w *authWatch) troubles() []string {
	f := w.failing.Load()
	if f == nil {
		return nil
	}
	return []string{fmt.Sprintf("authorizer: failing since %s, so no new client can connect: %s", f.since.UTC().Format(time.RFC3339), cli.OneLine(f.err))}
}
