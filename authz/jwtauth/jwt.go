// Package jwtauth authorizes clients with signed JSON Web Tokens, and can mint such tokens.
package jwtauth

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/authz/internal/call"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/text/naming"
	"github.com/weftsync/weft/room"
)

// Config specifies which tokens a JWT authorizer accepts. Exactly one key source must be non-empty:
// shared secrets, PublicKey or JWKSURL.
type Config struct {
	// Secret is the shared secret for HS256 tokens. Anyone who guesses it can write to every room,
	// and guessing works offline, so use at least 32 random bytes (fewer are accepted with a logged
	// warning).
	Secret []byte
	// Secrets are additional secrets, up to 16 in total. A token may be signed with any of them, so
	// a secret can be rotated without refusing any client. [Authorizer.SetSecrets] changes them.
	Secrets [][]byte
	// AllowLineEnding also accepts each secret with "\n" or "\r\n" after it. Set it if the secrets are
	// the lines of a file, which an issuer may read whole.
	AllowLineEnding bool
	// PublicKey is one PEM-encoded public key, or a certificate whose other contents are ignored:
	// RSA of at least 2048 bits for RS256, RS384, RS512, PS256, PS384 and PS512; P-256, P-384 or
	// P-521 for ES256, ES384 or ES512; or Ed25519 for EdDSA. Tokens signed with an algorithm of
	// another key type are refused.
	PublicKey []byte
	// JWKSURL is the http or https URL of a JSON Web Key Set. Its signature keys of the types that
	// PublicKey lists are used; one that names an algorithm verifies only that one. Other keys, in
	// particular symmetric ones, are skipped and logged. The set is fetched at startup and every
	// JWKSInterval. A token whose signature matches no known key also triggers a fetch, at most
	// once every 10 seconds; in between, it is refused as [authz.Limited], so that its client
	// retries. While fetches fail, the known keys stay in use.
	JWKSURL string
	// JWKSInterval is the time between fetches of the set; zero means 15 minutes. A key removed
	// from the set keeps working for up to that long.
	JWKSInterval time.Duration
	// JWKSTimeout bounds one fetch; zero means 5 seconds.
	JWKSTimeout time.Duration
	// Transport is used to fetch the set; nil means a copy of http.DefaultTransport. Close closes
	// its idle connections.
	Transport http.RoundTripper

	// Claims names the claims that are read.
	Claims ClaimNames
	// Issuer, if not empty, must be the token's iss.
	Issuer string
	// Audience, if not empty, must be the token's aud or one of them.
	Audience string
	// AllowNoExpiry accepts tokens without an exp. Such a token is valid forever, even if stolen.
	AllowNoExpiry bool
	// Leeway is the allowed clock skew between issuer and server: a token is accepted that long
	// after its exp and before its nbf. Zero means 10 seconds; a negative value means none. The
	// grant expires at exp regardless.
	Leeway time.Duration

	// Logger receives warnings about the key set; nil means nothing is logged.
	Logger *slog.Logger
	// Now is the clock for exp and nbf; nil means time.Now.
	Now func() time.Time
}

const (
	defaultLeeway          = 10 * time.Second
	defaultJWKSInterval    = 15 * time.Minute
	defaultJWKSTimeout     = 5 * time.Second
	recommendedSecretBytes = 32
	maxSecrets             = 16
)

// Authorizer is an [authz.Authorizer] for signed JSON Web Tokens. A token is valid for exactly the
// room named by its room claim; there is no wildcard. It grants write access if its write claim is
// true. The grant expires at the token's exp, if any, and its Claims are the token's payload.
type Authorizer struct {
	parser *jwt.Parser
	names  ClaimNames
	log    *slog.Logger

	allowNoExpiry   bool
	allowLineEnding bool

	// One of these is set.
	secrets atomic.Pointer[jwt.VerificationKeySet]
	key     any     // from Config.PublicKey
	remote  *keySet // from Config.JWKSURL

	changes atomic.Uint64 // number of times the secrets have changed
}

// Validate returns a [room.ConfigError] if the configuration is invalid. It does not fetch the key
// set. [New] calls it.
func (cfg Config) Validate() error {
	_, _, err := cfg.check()
	return err
}

// check returns the key source and the accepted algorithms. The source is a public key, a key set's
// endpoint, or nil for shared secrets.
func (cfg Config) check() (key any, algs []string, err error) {
	if _, err := cfg.Claims.withDefaults(); err != nil {
		return nil, nil, err
	}
	field, secrets := "Secret", cfg.secrets()
	switch given := [3]bool{len(secrets) > 0, len(cfg.PublicKey) > 0, cfg.JWKSURL != ""}; given {
	case [3]bool{true, false, false}:
		return nil, []string{algHS256}, cfg.checkSecrets()
	case [3]bool{false, true, false}:
		field = "PublicKey"
		key, algs, err = parsePublicKey(cfg.PublicKey)
	case [3]bool{false, false, true}:
		key, err = call.ParseEndpoint("jwtauth.Config.JWKSURL", cfg.JWKSURL)
		return key, publicAlgs, err
	case [3]bool{}:
		err = errors.New("is not set, nor are PublicKey and JWKSURL: one of them must be")
	default:
		err = errors.New("cannot be set together with PublicKey or JWKSURL: set only one of the three")
	}
	if err != nil {
		return nil, nil, &room.ConfigError{Field: "jwtauth.Config." + field, Problem: err}
	}
	return key, algs, nil
}

func (cfg Config) secrets() [][]byte {
	if len(cfg.Secret) > 0 {
		return append([][]byte{cfg.Secret}, cfg.Secrets...)
	}
	return cfg.Secrets
}

func (cfg Config) checkSecrets() error {
	if len(cfg.Secret) > 0 {
		if err := checkSecret(cfg.Secret); err != nil {
			return &room.ConfigError{Field: "jwtauth.Config.Secret", Problem: err}
		}
	}
	for i, secret := range cfg.Secrets {
		if err := checkSecret(secret); err != nil {
			return &room.ConfigError{Field: "jwtauth.Config.Secrets", Problem: fmt.Errorf("has a secret, number %d of %d, which %w", i+1, len(cfg.Secrets), err)}
		}
	}
	if n := len(cfg.secrets()); n > maxSecrets {
		return &room.ConfigError{Field: "jwtauth.Config.Secrets", Problem: fmt.Errorf("has more than %d secrets: %d", maxSecrets, n)}
	}
	return nil
}

// New returns an authorizer, or an error if the configuration is invalid. With a JWKS URL it waits
// for the first fetch, as long as ctx and the timeout allow. If that fetch fails, the authorizer
// logs it and keeps retrying, and Authorize returns an error until one succeeds. The authorizer
// must be closed.
func New(ctx context.Context, cfg Config) (*Authorizer, error) {
	key, algs, err := cfg.check()
	if err != nil {
		return nil, err
	}
	log := cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	j := &Authorizer{log: log, allowNoExpiry: cfg.AllowNoExpiry, allowLineEnding: cfg.AllowLineEnding}
	j.names, _ = cfg.Claims.withDefaults() // checked
	if from, ok := key.(call.Endpoint); ok {
		j.remote = startKeySet(ctx, from, cfg, log)
	} else if secrets := cfg.secrets(); len(secrets) > 0 {
		j.useSecrets(secrets)
	} else {
		j.key = key
	}
	opts := []jwt.ParserOption{
		jwt.WithValidMethods(algs),
		jwt.WithStrictDecoding(),
		jwt.WithLeeway(max(0, cmp.Or(cfg.Leeway, defaultLeeway))),
	}
	if cfg.Now != nil {
		opts = append(opts, jwt.WithTimeFunc(cfg.Now))
	}
	if cfg.Issuer != "" {
		opts = append(opts, jwt.WithIssuer(cfg.Issuer))
	}
	if cfg.Audience != "" {
		opts = append(opts, jwt.WithAudience(cfg.Audience))
	}
	j.parser = jwt.NewParser(opts...)
	return j, nil
}

// Ready returns an error until the authorizer has had a key to verify tokens with, which only a JWKS URL can delay. It
// stays nil afterwards, even while the URL is down. A readiness check that calls Ready keeps a server with a wrong URL
// from replacing one that works.
func (j *Authorizer) Ready() error {
	if j.remote == nil {
		return nil
	}
	return j.remote.ready()
}

// SetSecrets replaces the secrets of an authorizer created with shared secrets. From then on only
// tokens signed with one of the new secrets are accepted; existing sessions stay connected. On
// error, nothing changes.
func (j *Authorizer) SetSecrets(secrets ...[]byte) error {
	if j.secrets.Load() == nil {
		return errors.New("authz: the jwt authorizer has no secrets to change: it was made with public keys")
	}
	if len(secrets) == 0 {
		return &room.ConfigError{Field: "jwtauth.Config.Secrets", Problem: errors.New("has no secret")}
	}
	if err := (Config{Secrets: secrets}).checkSecrets(); err != nil {
		return err
	}
	j.useSecrets(secrets)
	return nil
}

// useSecrets installs secrets that have already been validated.
func (j *Authorizer) useSecrets(secrets [][]byte) {
	keys := make([]jwt.VerificationKey, len(secrets))
	for i, secret := range secrets {
		for _, warning := range secretWarnings(secret) {
			j.log.Warn(warning, "secret", i+1, "of", len(secrets))
		}
		keys[i] = bytes.Clone(secret)
	}
	if j.allowLineEnding {
		for _, secret := range secrets {
			keys = append(keys, slices.Concat(secret, []byte("\n")), slices.Concat(secret, []byte("\r\n")))
		}
	}
	j.secrets.Store(&jwt.VerificationKeySet{Keys: keys})
	j.changes.Add(1)
}

// DecidedBy returns the inputs, besides the token and the room, that a refusal may depend on; see
// [authz.RememberRefusals].
func (j *Authorizer) DecidedBy(info authz.Info) []string {
	changes := j.changes.Load()
	if j.remote != nil {
		changes = j.remote.changes.Load()
	}
	by := []string{strconv.FormatUint(changes, 10)}
	if j.names.Client != "" {
		by = append(by, info.ClientID)
	}
	return by
}

// Close stops fetching the key set and waits until fetching has stopped. Authorize calls that are
// waiting for the set return an error. Close never fails.
func (j *Authorizer) Close() error {
	if j.remote != nil {
		j.remote.close()
	}
	return nil
}

// Authorize verifies the token. It returns a *Denied if the token is at fault; other errors mean
// that the key set could not be fetched.
func (j *Authorizer) Authorize(ctx context.Context, info authz.Info) (room.Grant, error) {
	grant, err := j.decide(ctx, info)
	return grant, call.AsOutage(err)
}

// lineBreaks removes what a token gains when it is printed as a line, or when its signature is wrapped.
var lineBreaks = strings.NewReplacer("\r", "", "\n", "")

func (j *Authorizer) decide(ctx context.Context, info authz.Info) (room.Grant, error) {
	if err := authz.CheckToken(info.Token); err != nil {
		return room.Grant{}, err
	}
	token := lineBreaks.Replace(info.Token)
	c, err := j.verify(ctx, token)
	if err != nil {
		return room.Grant{}, err
	}
	g, err := j.grant(c, info)
	if err == nil {
		g.Claims, err = j.parser.DecodeSegment(strings.Split(token, ".")[1]) // a verified token has three parts
	}
	return g, err
}

// grant builds the grant from the claims of a verified token.
func (j *Authorizer) grant(c claims, info authz.Info) (room.Grant, error) {
	id, err := c.id(j.names.Room)
	if err != nil {
		return room.Grant{}, err
	}
	switch {
	case id == "":
		return room.Grant{}, badToken("token names no room; get a token for this room")
	case id != info.RoomID:
		return room.Grant{}, authz.DenyAs(authz.WrongRoom, "token is for another room; get a token for this room")
	}
	if err := j.checkClient(c, info.ClientID); err != nil {
		return room.Grant{}, err
	}
	write, err := c.bool(j.names.Write)
	if err != nil {
		return room.Grant{}, err
	}
	g := room.Grant{Permission: room.ReadOnly, Metadata: c.raw(j.names.Metadata)}
	g.Role, g.Roles = naming.RoleInJSON(c.find(j.names.Role))
	if write {
		g.Permission = room.ReadWrite
	}
	// Values that are neither strings nor numbers are ignored.
	g.Subject, _ = c.id("sub")
	g.TokenID, _ = c.id("jti")
	exp, err := c.GetExpirationTime()
	if err != nil {
		return room.Grant{}, err
	}
	switch {
	case exp != nil:
		g.Expires = exp.Time
	case !j.allowNoExpiry:
		return room.Grant{}, badToken("token has no exp claim; sign it with one, or set --auth-require-exp=false (in Go, AllowNoExpiry)")
	}
	return g, nil
}

// checkClient refuses a client whose id does not match its token.
func (j *Authorizer) checkClient(c claims, clientID string) error {
	if j.names.Client == "" {
		return nil
	}
	id, err := c.id(j.names.Client)
	switch {
	case err != nil:
		return err
	case id == "":
		return badToken("token names no client; get a token that does")
	case clientID != id && !strings.HasPrefix(clientID, id+":"):
		return authz.Deny("token is for another client; get one for this client")
	}
	return nil
}

// errKeyNotKnownYet refuses a token whose key may be new, while the set may not be fetched. The client may retry. This says
// nothing about the token, so a session that has sent it as a refresh stays, as in an outage.
var errKeyNotKnownYet = driver.AuthorizerOutage(
	authz.DenyAs(authz.Limited, "token is signed with a key that this server does not know yet; try again in ten seconds"))

// verify checks signature, times, issuer and audience.
func (j *Authorizer) verify(ctx context.Context, token string) (claims, error) {
	if j.remote == nil {
		c, _, err := j.parse(token, func(*jwt.Token) (any, error) {
			if secrets := j.secrets.Load(); secrets != nil {
				return *secrets, nil
			}
			return j.key, nil
		})
		return c, err
	}
	keys, err := j.remote.current(ctx)
	if err != nil {
		return nil, err
	}
	c, noKey, err := j.parse(token, keys.keysFor)
	if !noKey {
		return c, err
	}
	// The issuer may have a new key.
	switch newer, refreshErr := j.remote.refreshed(ctx, keys); {
	case errors.Is(refreshErr, errCooldown):
		return nil, errKeyNotKnownYet
	case refreshErr != nil:
		return nil, refreshErr
	default:
		c, _, err = j.parse(token, newer.keysFor)
		return c, err
	}
}

// parse returns the token's claims or a refusal. noKey is true if it was refused because none of
// the keys matches its signature.
func (j *Authorizer) parse(token string, keys jwt.Keyfunc) (c claims, noKey bool, err error) {
	c = claims{}
	tried := false // the parser asks for keys only if it accepts the algorithm
	_, err = j.parser.ParseWithClaims(token, &c, func(t *jwt.Token) (any, error) {
		if _, ok := t.Header["crit"]; ok {
			return nil, badToken("token has a crit header, which this server does not understand")
		}
		tried = true
		return keys(t)
	})
	switch {
	case err == nil:
		return c, false, nil
	case errors.As(err, new(*authz.Denied)):
		// Raised by the claims' own methods.
	case errors.Is(err, jwt.ErrTokenMalformed):
		err = badToken("token is malformed; it must be a signed JWT")
	case errors.Is(err, jwt.ErrTokenUnverifiable) && tried:
		return nil, true, badToken("token is signed with a key that this server does not know")
	case errors.Is(err, jwt.ErrTokenUnverifiable), errors.Is(err, jwt.ErrTokenSignatureInvalid) && !tried:
		err = badToken("token is not signed with an algorithm that this server accepts")
	case errors.Is(err, jwt.ErrTokenSignatureInvalid):
		return nil, true, badToken("token signature is not valid; it must be made with this server's key")
	case errors.Is(err, jwt.ErrTokenExpired):
		err = authz.DenyAs(authz.ExpiredToken, "token expired; get a new one")
	case errors.Is(err, jwt.ErrTokenNotValidYet):
		err = badToken("token is not valid yet; wait, or check the issuer's clock")
	case errors.Is(err, jwt.ErrTokenInvalidIssuer):
		err = badToken("token is from another issuer; get one from this server's issuer")
	case errors.Is(err, jwt.ErrTokenInvalidAudience):
		err = badToken("token is for another audience; get one for this server")
	case errors.Is(err, jwt.ErrTokenRequiredClaimMissing):
		err = badToken("token has no iss or aud claim, which this server needs")
	default:
		err = badToken("token claims are not valid")
	}
	return nil, false, err
}

func badToken(reason string) error { return authz.DenyAs(authz.BadToken, reason) }
