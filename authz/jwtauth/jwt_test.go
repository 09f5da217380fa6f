package jwtauth

import (
	"bytes"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/hmac"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"log/slog"
	"math/big"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/weftsync/weft/authz/internal/authztest"
	"github.com/weftsync/weft/room"
)

var (
	secret = []byte("0123456789abcdef0123456789abcdef")
	now    = time.Unix(1_800_000_000, 0)
	clock  = func() time.Time { return now }

	rsaKey = sync.OnceValue(func() *rsa.PrivateKey { return authztest.Must(rsa.GenerateKey(rand.Reader, 2048)) })
	ecKey  = sync.OnceValue(func() *ecdsa.PrivateKey { return authztest.Must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)) })
	edKey  = sync.OnceValue(newEd)
)

func newEd() ed25519.PrivateKey {
	_, key, err := ed25519.GenerateKey(rand.Reader)
	return authztest.Must(key, err)
}

func pemOf(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}

func publicPEM(key crypto.Signer) []byte {
	return pemOf("PUBLIC KEY", authztest.Must(x509.MarshalPKIXPublicKey(key.Public())))
}

// sign signs any claims, of a valid type or not.
func sign(method jwt.SigningMethod, key any, c jwt.MapClaims, header ...string) string {
	tok := jwt.NewWithClaims(method, c)
	for i := 0; i+1 < len(header); i += 2 {
		tok.Header[header[i]] = header[i+1]
	}
	return authztest.Must(tok.SignedString(key))
}

// newJWT returns an authorizer that needs no exp, which most tokens of these tests leave out.
func newJWT(t testing.TB, cfg Config) *Authorizer {
	t.Helper()
	cfg.AllowNoExpiry = true
	if cfg.Now == nil {
		cfg.Now = clock
	}
	j, err := New(context.Background(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := j.Close(); err != nil {
			t.Error(err)
		}
	})
	return j
}

func TestJWTKeyTypes(t *testing.T) {
	selfSigned := authztest.Must(x509.CreateCertificate(rand.Reader,
		&x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "issuer"}},
		&x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "issuer"}},
		ecKey().Public(), ecKey()))
	for _, tc := range []struct {
		name   string
		cfg    Config
		method jwt.SigningMethod
		key    any
	}{
		{"HS256", Config{Secret: secret}, jwt.SigningMethodHS256, secret},
		{"RS256", Config{PublicKey: publicPEM(rsaKey())}, jwt.SigningMethodRS256, rsaKey()},
		{"RS256 PKCS1", Config{PublicKey: pemOf("RSA PUBLIC KEY", x509.MarshalPKCS1PublicKey(&rsaKey().PublicKey))}, jwt.SigningMethodRS256, rsaKey()},
		{"ES256", Config{PublicKey: publicPEM(ecKey())}, jwt.SigningMethodES256, ecKey()},
		{"ES256 certificate", Config{PublicKey: pemOf("CERTIFICATE", selfSigned)}, jwt.SigningMethodES256, ecKey()},
		{"EdDSA", Config{PublicKey: publicPEM(edKey())}, jwt.SigningMethodEdDSA, edKey()},
	} {
		t.Run(tc.name, func(t *testing.T) {
			j := newJWT(t, tc.cfg)
			good := sign(tc.method, tc.key, jwt.MapClaims{"roomId": "r1", "canWrite": true, "exp": now.Unix() + 60, "metadata": map[string]any{"user": "ada"}})
			g, err := authztest.Authorize(j, "r1", good)
			if err != nil {
				t.Fatal(err)
			}
			if g.Permission != room.ReadWrite || !g.Expires.Equal(now.Add(time.Minute)) || string(g.Metadata) != `{"user":"ada"}` {
				t.Errorf("got %+v", g)
			}

			// Any tampering with the claims or the signature is detected.
			parts := strings.Split(good, ".")
			forged := base64.RawURLEncoding.EncodeToString([]byte(`{"roomId":"r2","canWrite":true}`))
			_, err = authztest.Authorize(j, "r2", parts[0]+"."+forged+"."+parts[2])
			if got := authztest.Refused(t, err, forged); !strings.HasPrefix(got, "token signature is not valid") {
				t.Errorf("changed claims: %q", got)
			}
			sig := authztest.Must(base64.RawURLEncoding.DecodeString(parts[2]))
			for _, i := range []int{0, len(sig) / 2, len(sig) - 1} {
				bad := bytes.Clone(sig)
				bad[i] ^= 1
				_, err = authztest.Authorize(j, "r1", parts[0]+"."+parts[1]+"."+base64.RawURLEncoding.EncodeToString(bad))
				if got := authztest.Refused(t, err, parts[1]); !strings.HasPrefix(got, "token signature is not valid") {
					t.Errorf("changed signature byte %d: %q", i, got)
				}
			}
			_, err = authztest.Authorize(j, "r1", parts[0]+"."+parts[1]+".")
			authztest.Refused(t, err, parts[1])
		})
	}
}

// TestJWTAlgorithmConfusion gives each authorizer tokens that are validly signed with another
// algorithm.
func TestJWTAlgorithmConfusion(t *testing.T) {
	c := jwt.MapClaims{"roomId": "r1", "canWrite": true}
	p384 := authztest.Must(ecdsa.GenerateKey(elliptic.P384(), rand.Reader))
	for name, cfg := range map[string]Config{
		"secret": {Secret: secret},
		"rsa":    {PublicKey: publicPEM(rsaKey())},
		"ec":     {PublicKey: publicPEM(ecKey())},
		"ed":     {PublicKey: publicPEM(edKey())},
	} {
		j := newJWT(t, cfg)
		der, _ := pem.Decode(cfg.PublicKey)
		tokens := map[string]string{
			"none":                sign(jwt.SigningMethodNone, jwt.UnsafeAllowNoneSignatureType, c),
			"HS384 of the secret": sign(jwt.SigningMethodHS384, secret, c),
			"HS512 of the secret": sign(jwt.SigningMethodHS512, secret, c),
			"ES384":               sign(jwt.SigningMethodES384, p384, c),
			"unknown":             encode(`{"alg":"XX256"}`) + "." + encode(`{"roomId":"r1"}`) + ".AAAA",
			"NONE":                encode(`{"alg":"NONE"}`) + "." + encode(`{"roomId":"r1"}`) + ".",
			"no alg":              encode(`{}`) + "." + encode(`{"roomId":"r1"}`) + ".AAAA",
			"alg not a string":    encode(`{"alg":1}`) + "." + encode(`{"roomId":"r1"}`) + ".AAAA",
			"header is null":      encode(`null`) + "." + encode(`{"roomId":"r1"}`) + ".AAAA",
		}
		if name != "rsa" {
			tokens["RS512"], tokens["PS256"] = sign(jwt.SigningMethodRS512, rsaKey(), c), sign(jwt.SigningMethodPS256, rsaKey(), c)
		}
		if der != nil {
			tokens["HS256 of the PEM"] = sign(jwt.SigningMethodHS256, cfg.PublicKey, c)
			tokens["HS256 of the trimmed PEM"] = sign(jwt.SigningMethodHS256, bytes.TrimSpace(cfg.PublicKey), c)
			tokens["HS256 of the DER"] = sign(jwt.SigningMethodHS256, der.Bytes, c)
		}
		for _, tok := range []struct {
			alg    string
			method jwt.SigningMethod
			key    any
		}{
			{"secret", jwt.SigningMethodHS256, secret}, {"rsa", jwt.SigningMethodRS256, rsaKey()},
			{"ec", jwt.SigningMethodES256, ecKey()}, {"ed", jwt.SigningMethodEdDSA, edKey()},
		} {
			if tok.alg != name {
				tokens[tok.alg] = sign(tok.method, tok.key, c)
			}
		}
		for kind, token := range tokens {
			t.Run(name+"/"+kind, func(t *testing.T) {
				_, err := authztest.Authorize(j, "r1", token)
				got := authztest.Refused(t, err, token)
				if !strings.HasPrefix(got, "token is not signed with an algorithm") {
					t.Errorf("refused with %q", got)
				}
			})
		}
	}
}

func encode(s string) string { return base64.RawURLEncoding.EncodeToString([]byte(s)) }

// signRaw signs an arbitrary payload, which need not even be JSON.
func signRaw(header, payload string) string {
	text := encode(header) + "." + encode(payload)
	mac := hmac.New(sha256.New, secret)
	mac.Write([]byte(text))
	return text + "." + base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

func TestJWTRefusals(t *testing.T) {
	const hs = `{"alg":"HS256","typ":"JWT"}`
	j := newJWT(t, Config{Secret: secret, Issuer: "iss-wanted", Audience: "aud-wanted"})
	ok := `"iss":"iss-wanted","aud":["x","aud-wanted"],"roomId":"r1"`
	if _, err := authztest.Authorize(j, "r1", signRaw(hs, "{"+ok+"}")); err != nil {
		t.Fatal(err)
	}
	// The last of a signature's 43 characters has two spare bits. If they were not checked, each
	// token would have four valid encodings.
	respelled := []byte(signRaw(hs, "{"+ok+"}"))
	const digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
	last := &respelled[len(respelled)-1]
	*last = digits[strings.IndexByte(digits, *last)+1]
	for _, tc := range []struct{ name, token, want string }{
		{"re-encoded signature", string(respelled), "token is malformed"},
		{"empty", "", "token is missing"},
		{"too long", strings.Repeat("a", 16<<10+1), "token is too long"},
		{"not a token", "hello", "token is malformed"},
		{"two parts", "a.b", "token is malformed"},
		{"four parts", signRaw(hs, "{"+ok+"}") + ".a", "token is malformed"},
		{"not base64", "a!.b!.c!", "token is malformed"},
		{"payload not JSON", signRaw(hs, "{"), "token is malformed"},
		{"payload a list", signRaw(hs, "[1]"), "token is malformed"},
		{"payload null", signRaw(hs, "null"), "token has no iss or aud"},
		{"crit", signRaw(`{"alg":"HS256","crit":["b64"],"b64":false}`, "{"+ok+"}"), "token has a crit header"},
		{"wrong secret", sign(jwt.SigningMethodHS256, []byte("another-secret"), jwt.MapClaims{"roomId": "r1"}), "token signature is not valid"},
		{"other room", signRaw(hs, `{"iss":"iss-wanted","aud":"aud-wanted","roomId":"secret-room"}`), "token is for another room"},
		{"wildcard", signRaw(hs, `{"iss":"iss-wanted","aud":"aud-wanted","roomId":"*"}`), "token is for another room"},
		{"room in other case", signRaw(hs, `{"iss":"iss-wanted","aud":"aud-wanted","roomId":"R1"}`), "token is for another room"},
		{"claim name in other case", signRaw(hs, `{"iss":"iss-wanted","aud":"aud-wanted","roomid":"r1"}`), "token names no room"},
		{"no room", signRaw(hs, `{"iss":"iss-wanted","aud":"aud-wanted"}`), "token names no room"},
		{"room null", signRaw(hs, `{"iss":"iss-wanted","aud":"aud-wanted","roomId":null}`), `token claim "roomId" must be a string`},
		{"room a list", signRaw(hs, `{"iss":"iss-wanted","aud":"aud-wanted","roomId":["r1"]}`), `token claim "roomId" must be a string`},
		{"write another string", signRaw(hs, "{"+ok+`,"canWrite":"yes"}`), `token claim "canWrite" must be true or false`},
		{"write a number", signRaw(hs, "{"+ok+`,"canWrite":1}`), `token claim "canWrite" must be true or false`},
		{"expired", signRaw(hs, "{"+ok+`,"exp":1799999000}`), "token expired"},
		{"expired at zero", signRaw(hs, "{"+ok+`,"exp":0}`), "token expired"},
		{"exp a string", signRaw(hs, "{"+ok+`,"exp":"1900000000"}`), `token claim "exp" must be a time`},
		{"exp null", signRaw(hs, "{"+ok+`,"exp":null}`), `token claim "exp" must be a time`},
		{"exp negative", signRaw(hs, "{"+ok+`,"exp":-1}`), `token claim "exp" must be a time`},
		{"exp out of range", signRaw(hs, "{"+ok+`,"exp":1e300}`), `token claim "exp" must be a time`},
		{"exp in milliseconds", signRaw(hs, "{"+ok+`,"exp":1900000000000}`), `token claim "exp" must be a time`},
		{"not yet valid", signRaw(hs, "{"+ok+`,"nbf":1800001000}`), "token is not valid yet"},
		{"nbf a list", signRaw(hs, "{"+ok+`,"nbf":[]}`), `token claim "nbf" must be a time`},
		{"no issuer", signRaw(hs, `{"aud":"aud-wanted","roomId":"r1"}`), "token has no iss or aud"},
		{"other issuer", signRaw(hs, `{"iss":"iss-other","aud":"aud-wanted","roomId":"r1"}`), "token is from another issuer"},
		{"issuer a number", signRaw(hs, `{"iss":5,"aud":"aud-wanted","roomId":"r1"}`), `token claim "iss" must be a string`},
		{"no audience", signRaw(hs, `{"iss":"iss-wanted","roomId":"r1"}`), "token has no iss or aud"},
		{"other audience", signRaw(hs, `{"iss":"iss-wanted","aud":["aud-other"],"roomId":"r1"}`), "token is for another audience"},
		{"audience a number", signRaw(hs, `{"iss":"iss-wanted","aud":5,"roomId":"r1"}`), `token claim "aud" must be a string or`},
	} {
		t.Run(tc.name, func(t *testing.T) {
			_, err := authztest.Authorize(j, "r1", tc.token)
			got := authztest.Refused(t, err, tc.token, "secret-room", "iss-other", "iss-wanted", "aud-other", "aud-wanted", "1900000000", string(secret))
			if !strings.HasPrefix(got, tc.want) {
				t.Errorf("got %q, want %q…", got, tc.want)
			}
		})
	}
}

func TestJWTGrants(t *testing.T) {
	j := newJWT(t, Config{Secret: secret})
	for _, tc := range []struct {
		name, payload, metadata string
		permission              room.Permission
		expires                 time.Time
	}{
		{"write absent", `{"roomId":"r1"}`, "", room.ReadOnly, time.Time{}},
		{"write false", `{"roomId":"r1","canWrite":false}`, "", room.ReadOnly, time.Time{}},
		{"write null", `{"roomId":"r1","canWrite":null}`, "", room.ReadOnly, time.Time{}},
		{"write in other case", `{"roomId":"r1","CANWRITE":true}`, "", room.ReadOnly, time.Time{}},
		{"write", `{"roomId":"r1","canWrite":true}`, "", room.ReadWrite, time.Time{}},
		{"metadata null", `{"roomId":"r1","metadata":null}`, "", room.ReadOnly, time.Time{}},
		{"metadata stays raw", `{"roomId":"r1","metadata":{"n":1.0,"big":12345678901234567890}}`, `{"n":1.0,"big":12345678901234567890}`, room.ReadOnly, time.Time{}},
		{"metadata string", `{"roomId":"r1","metadata":"ada"}`, `"ada"`, room.ReadOnly, time.Time{}},
		{"exp with fraction", `{"roomId":"r1","exp":1800000001.5}`, "", room.ReadOnly, now.Add(1500 * time.Millisecond)},
		{"iat in the future", `{"roomId":"r1","iat":1900000000}`, "", room.ReadOnly, time.Time{}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			g, err := authztest.Authorize(j, "r1", signRaw(`{"alg":"HS256"}`, tc.payload))
			if err != nil {
				t.Fatal(err)
			}
			if g.Permission != tc.permission || string(g.Metadata) != tc.metadata || !g.Expires.Equal(tc.expires) {
				t.Errorf("got %+v", g)
			}
			if tc.metadata == "" && g.Metadata != nil {
				t.Error("metadata is not nil")
			}
		})
	}
	for payload, want := range map[string][2]string{
		`{"roomId":"r1","sub":"ada","jti":"t1"}`: {"ada", "t1"}, `{"roomId":"r1","sub":[7],"SUB":"ada","jti":null}`: {},
		`{"roomId":"r1","sub":17,"jti":108204268033311374519}`: {"17", "108204268033311374519"},
	} {
		g, err := authztest.Authorize(j, "r1", signRaw(`{"alg":"HS256"}`, payload))
		if err != nil || g.Subject != want[0] || g.TokenID != want[1] {
			t.Errorf("%s: %+v, %v", payload, g, err)
		}
	}
	// A room id that JSON cannot hold is not confused with one that it can.
	_, err := authztest.Authorize(j, "a\xff", signRaw(`{"alg":"HS256"}`, "{\"roomId\":\"a\xff\"}"))
	authztest.Refused(t, err)
}

func TestJWTWithLineBreaks(t *testing.T) {
	j := newJWT(t, Config{Secret: secret})
	token := signRaw(`{"alg":"HS256"}`, `{"roomId":"r1","sub":"ada"}`)
	cut := len(token) - 10
	for _, given := range []string{token + "\n", token + "\r\n", token[:cut] + "\n" + token[cut:]} {
		if g, err := authztest.Authorize(j, "r1", given); err != nil || g.Subject != "ada" {
			t.Errorf("%q: %+v, %v", given, g, err)
		}
	}
	_, err := authztest.Authorize(j, "r1", token[:cut]+"\n")
	authztest.Refused(t, err)
}

func TestJWTLeeway(t *testing.T) {
	const tick = time.Second
	for _, tc := range []struct {
		name           string
		leeway, effect time.Duration
	}{{"default", 0, 10 * tick}, {"set", 3 * tick, 3 * tick}, {"none", -1, 0}} {
		t.Run(tc.name, func(t *testing.T) {
			at := now
			j := newJWT(t, Config{Secret: secret, Leeway: tc.leeway, Now: func() time.Time { return at }})
			exp := sign(jwt.SigningMethodHS256, secret, jwt.MapClaims{"roomId": "r1", "exp": now.Unix()})
			nbf := sign(jwt.SigningMethodHS256, secret, jwt.MapClaims{"roomId": "r1", "nbf": now.Unix()})

			at = now.Add(tc.effect - 1)
			if g, err := authztest.Authorize(j, "r1", exp); err != nil || !g.Expires.Equal(now) {
				t.Errorf("just before the end of the leeway: %+v, %v", g, err)
			}
			at = now.Add(tc.effect)
			_, err := authztest.Authorize(j, "r1", exp)
			authztest.Refused(t, err)

			at = now.Add(-tc.effect)
			if _, err := authztest.Authorize(j, "r1", nbf); err != nil {
				t.Errorf("at the beginning of the leeway: %v", err)
			}
			at = now.Add(-tc.effect - 1)
			_, err = authztest.Authorize(j, "r1", nbf)
			authztest.Refused(t, err)
		})
	}
}

func TestJWTClaimNames(t *testing.T) {
	names := ClaimNames{Room: "sub", Write: "https://example.com/write", Metadata: "user"}
	j := newJWT(t, Config{Secret: secret, Claims: names})
	token := authztest.Must(Mint(secret, MintConfig{Room: "r1", Write: true, TTL: time.Hour, Metadata: json.RawMessage(`"ada"`), Claims: names, Now: clock}))
	g, err := authztest.Authorize(j, "r1", token)
	if err != nil || g.Permission != room.ReadWrite || string(g.Metadata) != `"ada"` {
		t.Errorf("got %+v, %v", g, err)
	}
	_, err = authztest.Authorize(j, "r1", authztest.Must(Mint(secret, MintConfig{Room: "r1", TTL: time.Hour, Now: clock})))
	authztest.Refused(t, err)
	long := newJWT(t, Config{Secret: secret, Claims: ClaimNames{Room: strings.Repeat("\u0001é", 60)}})
	_, err = authztest.Authorize(long, "r1", sign(jwt.SigningMethodHS256, secret, jwt.MapClaims{strings.Repeat("\u0001é", 60): 1}))
	authztest.Refused(t, err)
}

func TestNewJWTRefusesConfigurations(t *testing.T) {
	weak := authztest.Must(rsa.GenerateKey(rand.Reader, 1024))
	p224 := authztest.Must(ecdsa.GenerateKey(elliptic.P224(), rand.Reader))
	for _, tc := range []struct {
		name string
		cfg  Config
		want string
	}{
		{"nothing", Config{}, "one of them must be"},
		{"empty secret", Config{Secret: []byte{}}, "is not set"},
		{"guessable secret", Config{Secret: []byte("15 bytes of it.")}, "Secret has less than 16 bytes"},
		{"blank secret", Config{Secret: []byte(" \n")}, "Secret is empty"},
		{"PEM as secret", Config{Secret: publicPEM(ecKey())}, "Secret is PEM data"},
		{"two", Config{Secret: secret, JWKSURL: "http://127.0.0.1/"}, "cannot be set together"},
		{"no PEM", Config{PublicKey: []byte("hello")}, "is not PEM"},
		{"private key", Config{PublicKey: pemOf("PRIVATE KEY", authztest.Must(x509.MarshalPKCS8PrivateKey(ecKey())))}, "give the public key"},
		{"bad DER", Config{PublicKey: pemOf("PUBLIC KEY", []byte("x"))}, "cannot be read"},
		{"bad certificate", Config{PublicKey: pemOf("CERTIFICATE", []byte("x"))}, "cannot be read"},
		{"two keys", Config{PublicKey: append(publicPEM(ecKey()), publicPEM(edKey())...)}, "exactly one PEM key"},
		{"wrong curve", Config{PublicKey: publicPEM(p224)}, "P-224"},
		{"short RSA", Config{PublicKey: publicPEM(weak)}, "1024 bits"},
		{"bad URL", Config{JWKSURL: "://user:hunter2@x"}, "jwtauth.Config.JWKSURL is not an http or https URL"},
		{"bad scheme", Config{JWKSURL: "ftp://user:hunter2@x/"}, "jwtauth.Config.JWKSURL is not an http or https URL"},
		{"no host", Config{JWKSURL: "http:///keys?key=hunter2"}, "jwtauth.Config.JWKSURL is not an http or https URL"},
		{"registered claim", Config{Secret: secret, Claims: ClaimNames{Write: "exp"}}, "ClaimNames.Write is reserved"},
		{"same claims", Config{Secret: secret, Claims: ClaimNames{Room: "x", Write: "x"}}, "ClaimNames.Write is also the name"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			_, err := New(context.Background(), tc.cfg)
			authztest.Failed(t, err, string(secret), "hunter2")
			if !strings.Contains(err.Error(), tc.want) {
				t.Errorf("got %q, want …%s…", err, tc.want)
			}
		})
	}
}

func TestWeakSecretLogsWarning(t *testing.T) {
	for _, tc := range []struct {
		secret string
		warns  bool
	}{{"sixteen bytes it", true}, {"random bytes, or so it is said, 32 of them", false}, {"less than 32 random bytes here", true},
		{strings.Repeat("k", 32), true}, {strings.Repeat("password", 4), true}, {strings.Repeat("a", 39) + "b", true},
		{`"random bytes, or so it is said, 32 of them"`, true}, {"0123456789abcdef0123456789abcdee", false}, {"32 random bytes, and an end of a line\n", true}} {
		var out bytes.Buffer
		newJWT(t, Config{Secret: []byte(tc.secret), Logger: slog.New(slog.NewTextHandler(&out, nil))})
		if warns := strings.Contains(out.String(), "level=WARN"); warns != tc.warns || strings.Contains(out.String(), tc.secret) {
			t.Errorf("%d bytes: logged %q", len(tc.secret), out.String())
		}
	}
}
