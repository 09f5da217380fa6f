package jwtauth

import (
	"bytes"
	"cmp"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"math/big"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/authz/internal/authztest"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/room"
)

// jwk encodes a public key as a JSON Web Key. Fields in extra take precedence.
func jwk(kid string, key crypto.Signer, extra map[string]any) json.RawMessage {
	b64 := func(n *big.Int, size int) string { return encode(string(n.FillBytes(make([]byte, size)))) }
	m := map[string]any{}
	switch k := key.Public().(type) {
	case *rsa.PublicKey:
		m["kty"], m["n"], m["e"] = "RSA", b64(k.N, k.Size()), b64(big.NewInt(int64(k.E)), 3)
	case *ecdsa.PublicKey:
		size := (k.Params().BitSize + 7) / 8
		point := authztest.Must(k.Bytes())
		m["kty"], m["crv"] = "EC", k.Params().Name
		m["x"], m["y"] = encode(string(point[1:1+size])), encode(string(point[1+size:]))
	case ed25519.PublicKey:
		m["kty"], m["crv"], m["x"] = "OKP", "Ed25519", encode(string(k))
	}
	if kid != "" {
		m["kid"] = kid
	}
	for name, v := range extra {
		m[name] = v
	}
	return authztest.Must(json.Marshal(m))
}

func jwksBody(keys ...json.RawMessage) string {
	return string(authztest.Must(json.Marshal(map[string]any{"keys": append([]json.RawMessage{}, keys...)})))
}

func staticKeys(keys ...json.RawMessage) http.RoundTripper {
	return authztest.RoundTrip(func(*http.Request) (*http.Response, error) { return authztest.Response(200, jwksBody(keys...)), nil })
}

// issuer is an in-memory key set that can change or fail. It counts fetches.
type issuer struct {
	mu    sync.Mutex
	body  string
	err   error
	reads atomic.Int64
}

func (i *issuer) set(body string, err error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.body, i.err = body, err
}

func (i *issuer) RoundTrip(*http.Request) (*http.Response, error) {
	i.reads.Add(1)
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.err != nil {
		return nil, i.err
	}
	return authztest.Response(200, i.body), nil
}

func es256(key *ecdsa.PrivateKey, kid string) string {
	c := jwt.MapClaims{"roomId": "r1", "canWrite": true}
	if kid == "" {
		return sign(jwt.SigningMethodES256, key, c)
	}
	return sign(jwt.SigningMethodES256, key, c, "kid", kid)
}

func newEC() *ecdsa.PrivateKey {
	return authztest.Must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
}

func TestJWKSKeys(t *testing.T) {
	p384 := authztest.Must(ecdsa.GenerateKey(elliptic.P384(), rand.Reader))
	enc, wrongAlg := newEC(), authztest.Must(rsa.GenerateKey(rand.Reader, 2048))
	oct := json.RawMessage(`{"kty":"oct","kid":"oct","k":"` + encode(string(secret)) + `"}`)
	j := newJWT(t, Config{JWKSURL: "https://issuer.invalid/keys", Transport: staticKeys(
		oct,
		json.RawMessage(`{"kty":"future"}`), json.RawMessage(`5`), json.RawMessage(`null`),
		jwk("p384", p384, map[string]any{"alg": "ES256"}),
		jwk("enc", enc, map[string]any{"use": "enc"}),
		jwk("ps", wrongAlg, map[string]any{"alg": "PS256"}),
		jwk("rsa", rsaKey(), map[string]any{"use": "sig", "alg": "RS256"}),
		jwk("ec", ecKey(), nil),
		jwk("ed", edKey(), map[string]any{"alg": "EdDSA"}),
	)})
	c := jwt.MapClaims{"roomId": "r1", "canWrite": true}
	for name, token := range map[string]string{
		"RS256":            sign(jwt.SigningMethodRS256, rsaKey(), c, "kid", "rsa"),
		"ES256":            sign(jwt.SigningMethodES256, ecKey(), c, "kid", "ec"),
		"EdDSA":            sign(jwt.SigningMethodEdDSA, edKey(), c, "kid", "ed"),
		"RS256 without id": sign(jwt.SigningMethodRS256, rsaKey(), c),
		"ES256 without id": sign(jwt.SigningMethodES256, ecKey(), c),
		"EdDSA without id": sign(jwt.SigningMethodEdDSA, edKey(), c),
	} {
		if g, err := authztest.Authorize(j, "r1", token); err != nil || g.Permission != room.ReadWrite {
			t.Errorf("%s: got %+v, %v", name, g, err)
		}
	}
	for name, token := range map[string]string{
		"symmetric key":             sign(jwt.SigningMethodHS256, secret, c, "kid", "oct"),
		"HS256 of another key":      sign(jwt.SigningMethodHS256, []byte(jwk("ec", ecKey(), nil)), c, "kid", "ec"),
		"none":                      sign(jwt.SigningMethodNone, jwt.UnsafeAllowNoneSignatureType, c, "kid", "ec"),
		"alg of another curve":      sign(jwt.SigningMethodES384, p384, c, "kid", "p384"),
		"encryption key":            sign(jwt.SigningMethodES256, enc, c, "kid", "enc"),
		"encryption, no id":         sign(jwt.SigningMethodES256, enc, c),
		"key of another alg":        sign(jwt.SigningMethodRS256, wrongAlg, c, "kid", "ps"),
		"key of another alg, no id": sign(jwt.SigningMethodRS256, wrongAlg, c),
		"RS512 of an RS256":         sign(jwt.SigningMethodRS512, rsaKey(), c, "kid", "rsa"),
		"id of another key":         sign(jwt.SigningMethodES256, ecKey(), c, "kid", "ed"),
		"unknown id":                sign(jwt.SigningMethodES256, ecKey(), c, "kid", "secret-kid"),
		"unknown key":               sign(jwt.SigningMethodES256, newEC(), c, "kid", "ec"),
		"unknown key, no id":        sign(jwt.SigningMethodES256, newEC(), c),
	} {
		t.Run(name, func(t *testing.T) {
			_, err := authztest.Authorize(j, "r1", token)
			authztest.Refused(t, err, token, "secret-kid")
		})
	}
}

// TestJWKSRotation changes the keys of a real HTTP server under the authorizer.
func TestJWKSRotation(t *testing.T) {
	oldKey, newKey := newEC(), newEC()
	var body atomic.Value
	body.Store(jwksBody(jwk("old", oldKey, nil)))
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, body.Load().(string))
	}))
	defer srv.Close()
	j := newJWT(t, Config{JWKSURL: srv.URL})
	if _, err := authztest.Authorize(j, "r1", es256(oldKey, "old")); err != nil {
		t.Fatal(err)
	}
	body.Store(jwksBody(jwk("new", newKey, nil)))
	// Many concurrent sessions use the new key: one fetch serves them all.
	var wg sync.WaitGroup
	for range 20 {
		wg.Go(func() {
			if _, err := authztest.Authorize(j, "r1", es256(newKey, "new")); err != nil {
				t.Errorf("new key: %v", err)
			}
		})
	}
	wg.Wait()
	_, err := authztest.Authorize(j, "r1", es256(oldKey, "old"))
	authztest.Refused(t, err)
}

// inVirtualTime runs f in virtual time with an authorizer for the issuer.
func inVirtualTime(t *testing.T, i *issuer, f func(t *testing.T, j *Authorizer, log *bytes.Buffer)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		j, err := New(t.Context(), Config{
			AllowNoExpiry: true,
			JWKSURL:       "https://user:hunter2@issuer.invalid/hunter2/keys?key=hunter2",
			Transport:     i,
			Logger:        slog.New(slog.NewTextHandler(&log, nil)),
		})
		if err != nil {
			t.Fatal(err)
		}
		f(t, j, &log)
		if err := j.Close(); err != nil { // synctest fails if a goroutine leaks
			t.Error(err)
		}
		if strings.Contains(log.String(), "hunter2") {
			t.Errorf("logged the URL:\n%s", log.String())
		}
	})
}

func TestJWKSIsReadAtIntervals(t *testing.T) {
	key := newEC()
	i := &issuer{body: jwksBody(jwk("k", key, nil))}
	inVirtualTime(t, i, func(t *testing.T, j *Authorizer, _ *bytes.Buffer) {
		if n := i.reads.Load(); n != 1 {
			t.Errorf("%d fetches at startup", n)
		}
		i.set(jwksBody(), nil) // revoke every key
		time.Sleep(defaultJWKSInterval - time.Second)
		if _, err := authztest.Authorize(j, "r1", es256(key, "k")); err != nil {
			t.Errorf("before the interval is over: %v", err)
		}
		time.Sleep(2 * time.Second)
		if n := i.reads.Load(); n != 2 {
			t.Errorf("%d fetches after the interval", n)
		}
		_, err := authztest.Authorize(j, "r1", es256(key, "k"))
		authztest.Refused(t, err)
	})
}

func TestJWKSUnknownKeysCannotForceFetches(t *testing.T) {
	key := newEC()
	i := &issuer{body: jwksBody(jwk("k", key, nil))}
	inVirtualTime(t, i, func(t *testing.T, j *Authorizer, _ *bytes.Buffer) {
		for range 100 {
			for _, kid := range []string{"", "k", "other"} {
				_, err := authztest.Authorize(j, "r1", es256(ecKey(), kid))
				authztest.Refused(t, err)
			}
		}
		if n := i.reads.Load(); n != 2 {
			t.Errorf("%d fetches for a burst of 300 forged tokens, want 2", n)
		}
		// A token with an unaccepted algorithm does not trigger a fetch.
		time.Sleep(jwksCooldown)
		_, err := authztest.Authorize(j, "r1", signRaw(`{"alg":"HS256"}`, `{"roomId":"r1"}`))
		authztest.Refused(t, err)
		if n := i.reads.Load(); n != 2 {
			t.Errorf("%d fetches after a token with another algorithm", n)
		}
		_, err = authztest.Authorize(j, "r1", es256(ecKey(), "other"))
		authztest.Refused(t, err)
		if n := i.reads.Load(); n != 3 {
			t.Errorf("%d fetches after the cooldown", n)
		}
	})
}

func TestJWKSNewKeyDuringTheCooldownMayBeRetried(t *testing.T) {
	old, next := newEC(), newEC()
	for _, kid := range []string{"next", "old", ""} { // an issuer may reuse a key's id, or name none
		i := &issuer{body: jwksBody(jwk("old", old, nil))}
		inVirtualTime(t, i, func(t *testing.T, j *Authorizer, _ *bytes.Buffer) {
			cached := authz.RememberRefusals(j, time.Hour)
			_, err := authztest.Authorize(cached, "r1", es256(ecKey(), "foreign"))
			authztest.ExpectKind(t, "a key that the set lacks", err, authz.BadToken)

			i.set(jwksBody(jwk(cmp.Or(kid, "next"), next, nil)), nil)
			token := es256(next, kid)
			_, err = authztest.Authorize(cached, "r1", token)
			authztest.ExpectKind(t, "a new key", err, authz.Limited)
			if !driver.IsAuthorizerOutage(err) {
				t.Errorf("key %q: as a refresh, the token would close its session", kid)
			}
			time.Sleep(jwksCooldown)
			if _, err := authztest.Authorize(cached, "r1", token); err != nil {
				t.Errorf("key %q after the cooldown: %v", kid, err)
			}
		})
	}
}

func TestJWKSOutage(t *testing.T) {
	key, next := newEC(), newEC()
	down := errors.New("dial https://user:hunter2@issuer.invalid: down")
	i := &issuer{err: down}
	inVirtualTime(t, i, func(t *testing.T, j *Authorizer, log *bytes.Buffer) {
		_, err := authztest.Authorize(j, "r1", es256(key, "k"))
		authztest.Failed(t, err, "hunter2")
		if !strings.Contains(log.String(), "https://issuer.invalid") {
			t.Errorf("the log does not say what could not be read:\n%s", log.String())
		}
		i.set(jwksBody(jwk("k", key, nil)), nil)
		time.Sleep(jwksCooldown + time.Second) // it retries on its own
		reads := i.reads.Load()
		if _, err := authztest.Authorize(j, "r1", es256(key, "k")); err != nil {
			t.Errorf("after the outage: %v", err)
		}
		if n := i.reads.Load(); n != reads {
			t.Error("the token triggered a fetch")
		}

		// During a later outage the keys stay in use. An unknown key may be new, so it causes an
		// error, not a refusal.
		i.set("", down)
		time.Sleep(2 * defaultJWKSInterval)
		if _, err := authztest.Authorize(j, "r1", es256(key, "k")); err != nil {
			t.Errorf("known key in an outage: %v", err)
		}
		for range 3 {
			_, err = authztest.Authorize(j, "r1", es256(next, "next"))
			authztest.Failed(t, err, "hunter2")
		}
	})
}

func TestJWKSBadResponses(t *testing.T) {
	many := make([]json.RawMessage, jwksMaxKeys+1)
	for n := range many {
		many[n] = json.RawMessage(`{}`)
	}
	redirect := authztest.Response(http.StatusFound, "")
	redirect.Header.Set("Location", "https://elsewhere.invalid/")
	for name, res := range map[string]*http.Response{
		"status":   authztest.Response(503, jwksBody()),
		"redirect": redirect,
		"HTML":     authztest.Response(200, "<html>hunter2"),
		"no keys":  authztest.Response(200, `{}`),
		"null":     authztest.Response(200, `null`),
		"large":    authztest.Response(200, jwksBody()+strings.Repeat(" ", jwksMaxBytes)),
		"many":     authztest.Response(200, jwksBody(many...)),
	} {
		t.Run(name, func(t *testing.T) {
			j := newJWT(t, Config{JWKSURL: "https://issuer.invalid/", Transport: authztest.RoundTrip(func(r *http.Request) (*http.Response, error) {
				if r.URL.Host != "issuer.invalid" {
					t.Errorf("followed a redirect to %s", r.URL)
				}
				return res, nil
			})})
			_, err := authztest.Authorize(j, "r1", es256(ecKey(), "k"))
			authztest.Failed(t, err, "hunter2")
		})
	}
}

func TestJWKSWaitsHonourContextsAndClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hang := authztest.RoundTrip(func(r *http.Request) (*http.Response, error) {
			<-r.Context().Done()
			return nil, r.Context().Err()
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		start := time.Now()
		j, err := New(ctx, Config{JWKSURL: "https://issuer.invalid/", JWKSTimeout: time.Hour, Transport: hang})
		if err != nil {
			t.Fatal(err)
		}
		if d := time.Since(start); d != time.Second {
			t.Errorf("NewJWT returned after %v", d)
		}
		_, err = j.Authorize(ctx, authz.Info{RoomID: "r1", ClientID: "c", Token: es256(ecKey(), "k")})
		authztest.Failed(t, err)
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v", err)
		}
		closed := make(chan error)
		go func() {
			_, err := authztest.Authorize(j, "r1", es256(ecKey(), "k"))
			closed <- err
		}()
		synctest.Wait()
		if err := j.Close(); err != nil {
			t.Error(err)
		}
		authztest.Failed(t, <-closed)
		_, err = authztest.Authorize(j, "r1", es256(ecKey(), "k"))
		authztest.Failed(t, err)
	})
}

func TestJWKSTriesConcurrentlyFetchedKeys(t *testing.T) {
	i := &issuer{body: jwksBody()}
	inVirtualTime(t, i, func(t *testing.T, j *Authorizer, _ *bytes.Buffer) {
		old, err := j.remote.current(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		newer, err := j.remote.refreshed(t.Context(), old)
		if err != nil || newer == old {
			t.Fatalf("no newer keys: %v", err)
		}
		// Another session also tried the old keys, during the cooldown.
		if again, err := j.remote.refreshed(t.Context(), old); err != nil || again != newer {
			t.Errorf("got %v instead of the newer keys", err)
		}
		if _, err := j.remote.refreshed(t.Context(), newer); !errors.Is(err, errCooldown) {
			t.Errorf("got %v in the cooldown", err)
		}
		if n := i.reads.Load(); n != 2 {
			t.Errorf("%d readings", n)
		}
	})
}

func TestJWKSChangeClearsRefusalCache(t *testing.T) {
	first, second := newEC(), newEC()
	i := &issuer{}
	i.set(jwksBody(jwk("1", first, nil)), nil)
	inVirtualTime(t, i, func(t *testing.T, j *Authorizer, _ *bytes.Buffer) {
		a := authz.RememberRefusals(j, 24*time.Hour)
		refused := es256(second, "2")
		if _, err := authztest.Authorize(a, "r1", refused); err == nil {
			t.Fatal("accepted a token signed with an unknown key")
		}
		time.Sleep(defaultJWKSInterval + time.Second)
		if inputs := j.DecidedBy(authz.Info{}); inputs[0] != "1" {
			t.Errorf("reading the same set again counts as change: %s", inputs)
		}
		i.set(jwksBody(jwk("1", first, nil), jwk("2", second, nil)), nil)
		time.Sleep(defaultJWKSInterval)
		if _, err := authztest.Authorize(a, "r1", refused); err != nil {
			t.Error("after the key set has changed:", err)
		}
	})
}

func TestJWKSCloseIsNotAnError(t *testing.T) {
	var log bytes.Buffer
	started := make(chan struct{})
	ctx, cancel := context.WithCancel(t.Context())
	go func() { <-started; cancel() }()
	j, err := New(ctx, Config{
		JWKSURL: "https://issuer.invalid/keys",
		Transport: authztest.RoundTrip(func(r *http.Request) (*http.Response, error) {
			close(started)
			<-r.Context().Done()
			return nil, r.Context().Err()
		}),
		Logger: slog.New(slog.NewTextHandler(&log, nil)),
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := j.Close(); err != nil || log.Len() > 0 {
		t.Errorf("%v, logged: %s", err, &log)
	}
}

func TestJWKSIsReadyOnceItHasHadAKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		keys := &issuer{err: errors.New("down")}
		j := newJWT(t, Config{JWKSURL: "https://issuer.invalid/keys", Transport: keys})
		for _, step := range []struct {
			body string
			err  error
			want string // in the error; empty if it is ready
		}{
			{"", errors.New("down"), "connection broke"},
			{"<html>", nil, "not a JSON Web Key Set"},
			{jwksBody(jwk("a", newEC(), map[string]any{"use": "enc"})), nil, "has no key"},
			{jwksBody(jwk("a", newEC(), nil)), nil, ""},
		} {
			keys.set(step.body, step.err)
			time.Sleep(jwksCooldown) // no token triggers a fetch
			synctest.Wait()
			if err := j.Ready(); (err == nil) != (step.want == "") || err != nil && !strings.Contains(err.Error(), step.want) {
				t.Fatalf("got %v, want %q", err, step.want)
			}
		}
		for _, outage := range []error{errors.New("down"), nil} {
			keys.set(jwksBody(), outage)
			time.Sleep(time.Hour)
			if err := j.Ready(); err != nil {
				t.Errorf("after it has had a key: %v", err)
			}
		}
	})
}
