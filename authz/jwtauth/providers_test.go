package jwtauth

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/authz/internal/authztest"
	"github.com/weftsync/weft/room"
)

// A key verifies the algorithms of its type, or only the one that its set names.
func TestAlgorithmsOfAKey(t *testing.T) {
	p384 := authztest.Must(ecdsa.GenerateKey(elliptic.P384(), rand.Reader))
	p521 := authztest.Must(ecdsa.GenerateKey(elliptic.P521(), rand.Reader))
	c := jwt.MapClaims{"roomId": "r1"}
	for alg, key := range map[string]crypto.Signer{
		"RS256": rsaKey(), "RS384": rsaKey(), "RS512": rsaKey(), "PS256": rsaKey(), "PS384": rsaKey(), "PS512": rsaKey(),
		"ES256": ecKey(), "ES384": p384, "ES512": p521, "EdDSA": edKey(),
	} {
		set := func(extra map[string]any) Config {
			return Config{JWKSURL: "https://issuer.invalid", Transport: staticKeys(jwk("k", newEd(), nil), jwk("k", key, extra))}
		}
		method := jwt.GetSigningMethod(alg)
		for _, token := range []string{sign(method, key, c), sign(method, key, c, "kid", "k")} {
			for i, cfg := range []Config{{PublicKey: publicPEM(key)}, set(nil), set(map[string]any{"alg": alg})} {
				if _, err := authztest.Authorize(newJWT(t, cfg), "r1", token); err != nil {
					t.Errorf("%s, key source %d: %v", alg, i, err)
				}
			}
			if alg != "RS256" {
				_, err := authztest.Authorize(newJWT(t, set(map[string]any{"alg": "RS256"})), "r1", token)
				authztest.Refused(t, err)
			}
		}
	}
}

func TestJWKSIgnoresMembersThatDoNotVerify(t *testing.T) {
	for _, extra := range []map[string]any{
		{"x5t": encode(strings.Repeat("AB", 20)), "x5c": []string{"MIIB\nbroken"}}, {"x5t#S256": "!"}, {"x5c": "not a list"},
		{"x5u": "http://issuer.invalid/cert"}, {"x5t": 5}, {"key_ops": []string{"Verify"}}, {"kid": 7},
	} {
		j := newJWT(t, Config{JWKSURL: "https://issuer.invalid", Transport: staticKeys(jwk("7", ecKey(), extra))})
		if _, err := authztest.Authorize(j, "r1", es256(ecKey(), "7")); err != nil {
			t.Errorf("%v: %v", extra, err)
		}
	}
}

func TestJWKSLogsSkippedKeysOnce(t *testing.T) {
	i := &issuer{body: jwksBody(
		jwk("good", ecKey(), nil), jwk("sealing", ecKey(), map[string]any{"use": "enc"}), jwk("mixed", ecKey(), map[string]any{"alg": "ES384"}),
		json.RawMessage(`{"kid":"shared","kty":"oct","k":"aHVudGVyMg"}`), json.RawMessage(`{"kid":"half","kty":"RSA","e":"AQAB"}`),
		json.RawMessage(`{"n":5,"kid":"typed"}`), json.RawMessage(`5`),
	)}
	inVirtualTime(t, i, func(t *testing.T, j *Authorizer, log *bytes.Buffer) {
		time.Sleep(3 * defaultJWKSInterval)
		_ = j.Close()
		lines := strings.Split(strings.TrimSpace(log.String()), "\n")
		want := [][2]string{{"sealing", "its use"}, {"mixed", "ES384"}, {"shared", "symmetric"}, {"half", "requires"}, {"typed", "not a string"}, {`""`, "not a JSON Web Key"}}
		if len(lines) != len(want) || strings.Contains(log.String(), "aHVudGVyMg") {
			t.Fatalf("logged:\n%s", log)
		}
		for n, w := range want {
			if !strings.Contains(lines[n], "id="+w[0]) || !strings.Contains(lines[n], w[1]) {
				t.Errorf("want %q in %s", w, lines[n])
			}
		}
	})
}

func TestClaimsAsProvidersWriteThem(t *testing.T) {
	nested := ClaimNames{Room: "app.roomId", Write: "app.may.write", Metadata: "app.user", Client: "app.user.id"}
	for _, tc := range []struct {
		names   ClaimNames
		payload string
		want    room.Permission // empty if refused
	}{
		{ClaimNames{Write: "custom:write"}, `{"roomId":"42","custom:write":"true"}`, room.ReadWrite},
		{ClaimNames{}, `{"roomId":"42","canWrite":"false"}`, room.ReadOnly},
		{ClaimNames{}, `{"roomId":"42","canWrite":""}`, ""},
		{ClaimNames{Client: "sub"}, `{"roomId":42,"sub":9007199254740993}`, room.ReadOnly},
		{ClaimNames{Client: "sub"}, `{"roomId":42,"sub":9007199254740992}`, ""},
		{nested, `{"app":{"roomId":"42","may":{"write":true},"user":{"id":9007199254740993}}}`, room.ReadWrite},
		{nested, `{"app":{"roomId":"42","may":{"write": null},"user":{"id":"9007199254740993"}}}`, room.ReadOnly},
		{nested, `{"app":{"roomId":"42","may":null,"user":{"id":"9007199254740993"}}}`, room.ReadOnly},
		{nested, `{"app":"42","roomId":"42"}`, ""},
		{ClaimNames{Room: "https://a.example/room"}, `{"https://a.example/room":"42"}`, room.ReadOnly},
		{ClaimNames{Room: "https://a.example/app.room.id"}, `{"https://a.example/app":{"room.id":"42"}}`, room.ReadOnly},
		{ClaimNames{Write: "a.b"}, `{"roomId":"42","a":{"b":true},"a.b":false}`, room.ReadOnly},
	} {
		j := newJWT(t, Config{Secret: secret, Claims: tc.names})
		g, err := j.Authorize(t.Context(), authz.Info{RoomID: "42", ClientID: "9007199254740993:tab", Token: signRaw(`{"alg":"HS256"}`, tc.payload)})
		if g.Permission != tc.want || err == nil && tc.names == nested && !bytes.HasPrefix(g.Metadata, []byte(`{"id":`)) {
			t.Errorf("%s: %+v, %v", tc.payload, g, err)
		}
	}
	token := authztest.Must(Mint(secret, MintConfig{Room: "r", Client: "c", Write: true, TTL: time.Hour, Claims: nested, Now: clock}))
	if g, err := newJWT(t, Config{Secret: secret, Claims: nested}).Authorize(t.Context(), authz.Info{RoomID: "r", ClientID: "c", Token: token}); g.Permission != room.ReadWrite {
		t.Errorf("a minted token: %+v, %v", g, err)
	}
}
