package jwtauth

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/authz/internal/authztest"
	"github.com/weftsync/weft/internal/driver"
)

// Nobody can be alice with somebody else's token.
func TestJWTClientClaim(t *testing.T) {
	for _, name := range []string{"sub", "user"} {
		names := ClaimNames{Client: name}
		token := authztest.Must(Mint(secret, MintConfig{Room: "r", Client: "alice", TTL: time.Hour, Claims: names, Now: clock}))
		// A refusal cached for one client must not apply to another.
		a := authz.RememberRefusals(newJWT(t, Config{Secret: secret, Claims: names}), time.Minute)
		for client, fits := range map[string]bool{"alice": true, "alice:tab 2": true, "alice:": true, "alice2": false, "bob": false, "Alice": false, "": false, ":alice": false} {
			_, err := a.Authorize(t.Context(), authz.Info{RoomID: "r", ClientID: client, Token: token})
			var denied *authz.Denied
			if fits && err != nil || !fits && !errors.As(err, &denied) {
				t.Errorf("%s, client %q: %v", name, client, err)
			}
		}
		nameless := authztest.Must(Mint(secret, MintConfig{Room: "r", TTL: time.Hour, Now: clock}))
		if _, err := a.Authorize(t.Context(), authz.Info{RoomID: "r", ClientID: "alice", Token: nameless}); err == nil {
			t.Errorf("%s: accepted a token without a client", name)
		}
		if _, err := Mint(secret, MintConfig{Room: "r", TTL: time.Hour, Claims: names}); err == nil {
			t.Errorf("%s: minted a token without a client", name)
		}
	}
	if err := (Config{Secret: secret, Claims: ClaimNames{Client: "exp"}}).Validate(); err == nil {
		t.Error("exp was accepted as the client claim")
	}
}

func TestJWTWithoutExpiry(t *testing.T) {
	token := sign(jwt.SigningMethodHS256, secret, jwt.MapClaims{"roomId": "r"})
	if _, err := authztest.Authorize(newJWT(t, Config{Secret: secret, AllowNoExpiry: true}), "r", token); err != nil {
		t.Error(err)
	}
	strict := authztest.Must(New(t.Context(), Config{Secret: secret, Now: clock}))
	_, err := authztest.Authorize(strict, "r", token)
	if reason := driver.ClientReason(err); !strings.Contains(reason, "sign it with one") || !strings.Contains(reason, "--auth-require-exp=false") {
		t.Errorf("without exp: %v", err)
	}
	if _, err := authztest.Authorize(strict, "r", sign(jwt.SigningMethodHS256, secret, jwt.MapClaims{"roomId": "r", "exp": clock().Add(time.Hour).Unix()})); err != nil {
		t.Errorf("with exp: %v", err)
	}
}
