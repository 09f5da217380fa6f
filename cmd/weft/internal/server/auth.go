package server

import (
	"context"
	"errors"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/authz/jwtauth"
	"github.com/weftsync/weft/authz/webhook"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/internal/assembly"
)

// authorizer returns the configured authorizer, or one that admits everyone if none is configured.
// The settings are already validated. closeAuthorizer closes the authorizer.
func (s *server) authorizer(ctx context.Context) (a authz.Authorizer, closeAuthorizer func(), err error) {
	o := s.settings
	if o.Dev {
		return devAuthorizer{}, func() {}, nil
	}
	if o.Auth.Webhook.URL != "" {
		hook, err := webhook.New(o.Auth.Webhook)
		if err != nil {
			return nil, nil, err
		}
		a = authz.RememberRefusals(hook, o.Auth.NegativeTTL)
		if o.Auth.ForwardsCookies() {
			a = assembly.CookieAuthorizer{Authorizer: a}
		}
		return a, func() { _ = hook.Close() }, nil
	}
	config := o.Auth.JWT
	config.Logger = s.log
	if config.JWKSURL != "" {
		s.node.Health.Wait(errors.New("loading the key set that verifies tokens"))
	}
	jwt, err := jwtauth.New(ctx, config)
	if err != nil {
		return nil, nil, err
	}
	if config.JWKSURL != "" {
		s.node.RequireKeys(jwt.Ready)
	}
	if err := jwt.Ready(); err != nil && ctx.Err() == nil {
		s.log.Error("this node has no key to verify tokens with, so /readyz fails until it has one; check --auth-jwks-url", "error", err)
	}
	s.files.add(o.SecretFile, func(content []byte) error { return jwt.SetSecrets(settings.Secrets(content)...) })
	return authz.RememberRefusals(jwt, o.Auth.NegativeTTL), func() { _ = jwt.Close() }, nil
}
