package settings

import (
	"slices"
	"strings"
	"time"

	"github.com/weftsync/weft/authz/jwtauth"
	"github.com/weftsync/weft/authz/webhook"
)

// Auth configures who may connect, through either JWT or Webhook. If neither is set, nobody may.
type Auth struct {
	JWT         jwtauth.Config
	Webhook     webhook.Config
	NegativeTTL time.Duration // how long a refusal is remembered

	secretFile, publicKeyFile string
	requireExpiry             bool
}

func (a *Auth) settings() []*Setting {
	return append([]*Setting{
		a.secretSetting("accept JWTs signed with this shared secret (HS256), ideally 32 random bytes or more"),
		{Name: secretFileName, Kind: Text(&a.secretFile, "FILE"), Field: "jwtauth.Config.Secrets",
			Usage: "accept JWTs signed with any shared secret in this file, one per line, at most 16, with or without the line ending. Reloaded when it changes, so secrets can be rotated without a restart"},
		{Name: "auth-jwks-url", Kind: Trimmed(&a.JWT.JWKSURL, "URL"), Secret: true, Field: "jwtauth.Config.JWKSURL",
			Usage: "accept JWTs signed by a key of this JSON Web Key Set (RSA, ECDSA or Ed25519); the node is not ready until it has loaded a key"},
		{Name: "auth-public-key-file", Kind: Text(&a.publicKeyFile, "FILE"), Field: "jwtauth.Config.PublicKey",
			Usage: "accept JWTs that verify against the public key in this PEM file (RSA, ECDSA or Ed25519). Read only at startup"},
		{Name: "auth-webhook-url", Kind: Trimmed(&a.Webhook.URL, "URL"), Secret: true, Field: "webhook.Config.URL",
			Usage: "call this URL to authorize each client"},
		{Name: "auth-webhook-headers", Kind: List(&a.Webhook.ForwardHeaders, "NAME,…"), Only: ByWebhook, Field: "webhook.Config.ForwardHeaders",
			Usage: "client request headers to forward to the webhook, such as Cookie. Cookies from a page of another origin need allowed-origins"},
	}, append(a.claimSettings(), &Setting{
		Name: "auth-negative-ttl", Kind: Duration(&a.NegativeTTL, 0), Default: "10s",
		Usage: "how long a refusal is cached for the same token and room; 0 disables the cache",
	})...)
}

const (
	secretName     = "auth-jwt-secret"
	secretFileName = "auth-jwt-secret-file"
)

// finish completes the config of the JWT authorizer.
func (a *Auth) finish() {
	a.JWT.AllowNoExpiry = !a.requireExpiry
	a.JWT.AllowLineEnding = a.secretFile != ""
}

// ForwardsCookies reports whether the webhook gets the cookies of a client.
func (a *Auth) ForwardsCookies() bool {
	return slices.ContainsFunc(a.Webhook.ForwardHeaders, func(name string) bool { return strings.EqualFold(strings.TrimSpace(name), "Cookie") })
}

// authorizers are the mutually exclusive settings that select an authorizer.
var authorizers = []string{secretName, secretFileName, "auth-jwks-url", "auth-public-key-file", "auth-webhook-url"}

// secretSetting returns the setting for the shared token secret, which commands other than serve
// use for signing.
func (a *Auth) secretSetting(usage string) *Setting {
	return &Setting{Name: secretName, Kind: Parsed(&a.JWT.Secret, "SECRET", bytesOrNone), Secret: true, Field: "jwtauth.Config.Secret",
		Usage: usage + "; other users of the machine can see flags, so prefer the variable or the file"}
}

// MintGroup returns the settings a command needs to mint tokens.
func (a *Auth) MintGroup(usage string) Group {
	return Group{"Tokens", append([]*Setting{
		a.secretSetting(usage),
		{Name: secretFileName, Kind: Text(&a.secretFile, "FILE"), Field: "jwtauth.Config.Secrets",
			Usage: "file with the server's secrets, one per line; the first is used to sign"},
	}, a.claimSettings()...)}
}

// MintSecret returns the signing secret, which is empty if none is set. Call it after reading t,
// which must include MintGroup.
func (a *Auth) MintSecret(t Table) ([]byte, error) {
	if a.secretFile == "" {
		return a.JWT.Secret, nil
	}
	f := &File{Setting: t.find(secretFileName), Path: a.secretFile}
	content, err := f.Read()
	secrets := Secrets(content)
	if err == nil {
		err = atLeastOne(secrets)
	}
	if err == nil {
		err = jwtauth.Config{Secrets: secrets}.Validate()
	}
	if err != nil {
		return nil, f.Refuse(err)
	}
	return secrets[0], nil
}

func bytesOrNone(text string) ([]byte, error) {
	if text == "" {
		return nil, nil
	}
	return []byte(text), nil
}

// claimSettings returns the settings for JWT claims.
func (a *Auth) claimSettings() []*Setting {
	c := &a.JWT.Claims
	return []*Setting{
		{Name: "auth-room-claim", Kind: NonEmpty(&c.Room, "NAME"), Default: "roomId", Only: ByJWT, Field: "jwtauth.ClaimNames.Room",
			Usage: "claim that names the room; this and the other claims may be nested, as in app_metadata.roomId"},
		{Name: "auth-write-claim", Kind: NonEmpty(&c.Write, "NAME"), Default: "canWrite", Only: ByJWT, Field: "jwtauth.ClaimNames.Write",
			Usage: "claim that is true if the client may write"},
		{Name: "auth-metadata-claim", Kind: NonEmpty(&c.Metadata, "NAME"), Default: "metadata", Only: ByJWT, Field: "jwtauth.ClaimNames.Metadata",
			Usage: "claim that becomes the session's metadata"},
		{Name: "auth-role-claim", Kind: NonEmpty(&c.Role, "NAME"), Default: "role", Only: ByJWT, Field: "jwtauth.ClaimNames.Role",
			Usage: "claim that names one of the rules' roles"},
		{Name: "auth-client-claim", Kind: Text(&c.Client, "NAME"), Only: ByJWT, Field: "jwtauth.ClaimNames.Client",
			Usage: "claim, such as sub, that must equal the client id or its prefix before a colon, to prevent impersonation; if unset, any client may use a token"},
		{Name: "auth-require-exp", Kind: Switch(&a.requireExpiry), Default: "true", Only: ByJWT,
			Usage: "refuse tokens without an exp claim, which never expire"},
		{Name: "auth-issuer", Kind: Text(&a.JWT.Issuer, "TEXT"), Only: ByJWT,
			Usage: "required value of the iss claim"},
		{Name: "auth-audience", Kind: Text(&a.JWT.Audience, "TEXT"), Only: ByJWT,
			Usage: "value that the aud claim must equal or contain"},
	}
}

// chosen lists the authorizer settings that are set.
func (t Table) chosen() []*Setting {
	return slices.DeleteFunc(t.All(), func(s *Setting) bool {
		return !slices.Contains(authorizers, s.Name) || s.text == ""
	})
}

// chosenMode returns the mode of the first chosen authorizer, or Always if there is none.
func (t Table) chosenMode() Mode {
	chosen := t.chosen()
	switch {
	case len(chosen) == 0:
		return Always
	case chosen[0].Name == "auth-webhook-url":
		return ByWebhook
	}
	return ByJWT
}
