package jwtauth

import (
	"strings"
	"testing"

	"github.com/golang-jwt/jwt/v5"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/authz/internal/authztest"
)

// The kind determines the HTTP status, and therefore how a client reacts.
func TestKinds(t *testing.T) {
	j := newJWT(t, Config{Secret: secret, Audience: "weft"})
	token := func(key []byte, roomID any, exp int64, aud string) string {
		return sign(jwt.SigningMethodHS256, key, jwt.MapClaims{"roomId": roomID, "exp": now.Unix() + exp, "aud": aud})
	}
	for name, c := range map[string]struct {
		token string
		kind  authz.Kind
	}{
		"missing":         {"", authz.BadToken},
		"long":            {strings.Repeat("x", 16<<10+1), authz.BadToken},
		"malformed":       {"abc", authz.BadToken},
		"another key":     {token([]byte(strings.Repeat("x", 32)), "r", 60, "weft"), authz.BadToken},
		"expired":         {token(secret, "r", -60, "weft"), authz.ExpiredToken},
		"expired, forged": {token([]byte(strings.Repeat("x", 32)), "r", -60, "weft"), authz.BadToken},
		"another room":    {token(secret, "s", 60, "weft"), authz.WrongRoom},
		"no room":         {token(secret, nil, 60, "weft"), authz.BadToken},
		"audience":        {token(secret, "r", 60, "else"), authz.BadToken},
	} {
		_, err := authztest.Authorize(j, "r", c.token)
		authztest.ExpectKind(t, name, err, c.kind)
	}
	authztest.ExpectKind(t, "deny", authz.Deny("no"), authz.Refused)
}

// A secret can be rotated without refusing any token.
func TestSecretRotation(t *testing.T) {
	older, newer := secret, []byte("fedcba9876543210fedcba9876543210")
	by := func(key []byte) string { return sign(jwt.SigningMethodHS256, key, jwt.MapClaims{"roomId": "r"}) }
	j := newJWT(t, Config{Secret: older})
	expect := func(key []byte, ok bool) {
		t.Helper()
		_, err := authztest.Authorize(j, "r", by(key))
		if ok && err != nil {
			t.Error(err)
		}
		if !ok {
			authztest.ExpectKind(t, "an unknown secret", err, authz.BadToken)
		}
	}
	expect(older, true)
	expect(newer, false)
	set := func(ok bool, secrets ...[]byte) {
		t.Helper()
		err := j.SetSecrets(secrets...)
		if (err == nil) != ok {
			t.Errorf("SetSecrets: %v", err)
		}
		if err != nil {
			authztest.ExpectNoSecrets(t, err, string(older), string(newer))
		}
	}
	set(true, newer, older)
	expect(older, true)
	expect(newer, true)
	set(false)
	set(false, older, nil)
	set(false, older, []byte("-----BEGIN PUBLIC KEY-----"))
	set(false, make([][]byte, maxSecrets+1)...)
	expect(newer, true)
	set(true, newer)
	expect(older, false)
	expect(newer, true)

	j = newJWT(t, Config{Secrets: [][]byte{older, newer}})
	expect(older, true)
	expect(newer, true)
	j = newJWT(t, Config{PublicKey: publicPEM(edKey())})
	set(false, older)
}
