package jwtauth

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/MicahParks/jwkset"
	"github.com/golang-jwt/jwt/v5"

	"github.com/weftsync/weft/internal/text/jsonvalue"
)

// keyRing is the result of one fetch of a key set. Rings are compared by pointer.
type keyRing struct {
	keys []setKey
	text []byte // the response body
}

// setKey is a key of a set, with the algorithms that it may verify.
type setKey struct {
	id   string
	key  any
	algs []string
}

// keysFor is a [jwt.Keyfunc]. It returns the keys that fit the token's algorithm, and its key id if
// it has one.
func (r *keyRing) keysFor(t *jwt.Token) (any, error) {
	kid, named := t.Header["kid"]
	raw, _ := json.Marshal(kid) // it was decoded from JSON
	id, _ := jsonvalue.IDText(raw)
	var fit jwt.VerificationKeySet
	for _, k := range r.keys {
		if (!named || k.id == id) && slices.Contains(k.algs, t.Method.Alg()) {
			fit.Keys = append(fit.Keys, k.key)
		}
	}
	if len(fit.Keys) == 0 {
		return nil, errors.New("no key fits the token")
	}
	return fit, nil
}

// parseSetKey parses a JSON Web Key. The error says why it cannot verify tokens; the id is set even
// then, if the key has one.
func parseSetKey(raw json.RawMessage) (setKey, error) {
	// Only these members are read. Certificates and their thumbprints play no part in verifying,
	// and issuers write them in many ways. Private and symmetric keys must not be used.
	var m struct {
		Kid                            jsonvalue.ID
		Kty, Use, Alg, Crv, N, E, X, Y string
	}
	err := json.Unmarshal(raw, &m)
	k := setKey{id: string(m.Kid)}
	typeErr, _ := errors.AsType[*json.UnmarshalTypeError](err)
	switch {
	case typeErr != nil && typeErr.Field != "":
		return k, fmt.Errorf("its member %s is not a string", typeErr.Field)
	case err != nil:
		return k, errors.New("it is not a JSON Web Key")
	case m.Use != "" && m.Use != "sig":
		return k, fmt.Errorf("its use is %q, not sig", m.Use)
	case m.Kty == "oct":
		return k, errors.New("it is a symmetric key, with which anyone who can read the set could sign")
	}
	public := jwkset.JWKMarshal{KTY: jwkset.KTY(m.Kty), CRV: jwkset.CRV(m.Crv), N: m.N, E: m.E, X: m.X, Y: m.Y}
	jwk, err := jwkset.NewJWKFromMarshal(public, jwkset.JWKMarshalOptions{}, jwkset.JWKValidateOptions{})
	if err != nil {
		return k, err
	}
	k.key = jwk.Key()
	if k.algs, err = algsFor(k.key); err != nil || m.Alg == "" {
		return k, err
	}
	if !slices.Contains(k.algs, m.Alg) {
		return k, fmt.Errorf("its alg is %q, but a key of its type verifies only %v", m.Alg, k.algs)
	}
	k.algs = []string{m.Alg}
	return k, nil
}
