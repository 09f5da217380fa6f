package authz

import (
	"context"

	"github.com/weftsync/weft/authz/jwtauth"
	"github.com/weftsync/weft/authz/webhook"
)

// JWT is an Authorizer for signed tokens.
//
// Deprecated: Use [jwtauth.Authorizer].
type JWT struct{ *jwtauth.Authorizer }

// JWTConfig says which tokens a JWT accepts.
//
// Deprecated: Use [jwtauth.Config].
type JWTConfig jwtauth.Config

// ClaimNames names the claims that Weft reads.
//
// Deprecated: Use [jwtauth.ClaimNames].
type ClaimNames = jwtauth.ClaimNames

// MintConfig describes a token to make.
//
// Deprecated: Use [jwtauth.MintConfig].
type MintConfig = jwtauth.MintConfig

// NewJWT returns an authorizer, which must be closed.
//
// Deprecated: Use [jwtauth.New].
func NewJWT(ctx context.Context, cfg JWTConfig) (*JWT, error) {
	a, err := jwtauth.New(ctx, jwtauth.Config(cfg))
	if err != nil {
		return nil, err
	}
	return &JWT{a}, nil
}

// Mint returns an HS256 token.
//
// Deprecated: Use [jwtauth.Mint].
func Mint(secret []byte, cfg MintConfig) (string, error) { return jwtauth.Mint(secret, cfg) }

// Webhook is an Authorizer that calls an HTTP endpoint.
//
// Deprecated: Use [webhook.Authorizer].
type Webhook struct{ *webhook.Authorizer }

// WebhookConfig says which endpoint a Webhook calls.
//
// Deprecated: Use [webhook.Config].
type WebhookConfig webhook.Config

// NewWebhook returns an authorizer.
//
// Deprecated: Use [webhook.New].
func NewWebhook(cfg WebhookConfig) (*Webhook, error) {
	a, err := webhook.New(webhook.Config(cfg))
	if err != nil {
		return nil, err
	}
	return &Webhook{a}, nil
}
