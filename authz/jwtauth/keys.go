package jwtauth

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
)

const (
	algHS256 = "HS256"
	algRS256 = "RS256"
	algES256 = "ES256"
	algEdDSA = "EdDSA"
)

// minRSABits is the key size that RFC 7518 requires for RS256.
const minRSABits = 2048

// algFor returns the only algorithm that a public key may be used with. Not tying each key to
// exactly one invites algorithm confusion attacks.
func algFor(key any) (string, error) {
	switch k := key.(type) {
	case *rsa.PublicKey:
		if bits := k.N.BitLen(); bits < minRSABits {
			return "", fmt.Errorf("RSA key has %d bits, at least %d are needed", bits, minRSABits)
		}
		return algRS256, nil
	case *ecdsa.PublicKey:
		if k.Curve != elliptic.P256() {
			return "", fmt.Errorf("elliptic curve %s does not fit ES256, only P-256 does", k.Curve.Params().Name)
		}
		return algES256, nil
	case ed25519.PublicKey:
		return algEdDSA, nil
	}
	return "", fmt.Errorf("key type %T is not RSA, P-256 or Ed25519", key)
}

// parsePublicKey parses a single PEM-encoded public key and returns it with its algorithm.
func parsePublicKey(text []byte) (key any, alg string, err error) {
	block, rest := pem.Decode(text)
	if block == nil {
		return nil, "", errors.New("is not PEM: it must begin with -----BEGIN PUBLIC KEY-----")
	}
	if len(bytes.TrimSpace(rest)) > 0 {
		return nil, "", errors.New("must hold exactly one PEM key and nothing after it")
	}
	switch block.Type {
	case "PUBLIC KEY":
		key, err = x509.ParsePKIXPublicKey(block.Bytes)
	case "RSA PUBLIC KEY":
		key, err = x509.ParsePKCS1PublicKey(block.Bytes)
	case "CERTIFICATE":
		var cert *x509.Certificate
		if cert, err = x509.ParseCertificate(block.Bytes); err == nil {
			key = cert.PublicKey
		}
	default:
		// Most likely a private key, which has no business on this server.
		return nil, "", fmt.Errorf("holds a %q PEM block: give the public key", block.Type)
	}
	if err != nil {
		return nil, "", fmt.Errorf("holds a key that cannot be read: %w", err)
	}
	if alg, err = algFor(key); err != nil {
		return nil, "", fmt.Errorf("holds a key that cannot be used: %w", err)
	}
	return key, alg, nil
}

// minSecretBytes is the minimum length of a shared secret. A shorter one can be brute-forced
// offline from a token. A secret shorter than adviceSecretBytes still gets a warning.
const minSecretBytes = 16

// fewDifferent is a count of distinct bytes that 32 random bytes always exceed, even when encoded
// as text.
const fewDifferent = 6

// secretWarnings returns warnings about a secret that is accepted but suspect.
func secretWarnings(secret []byte) (warnings []string) {
	if len(secret) < adviceSecretBytes {
		warnings = append(warnings, "a JWT secret is short and may be guessed: use at least 32 random bytes")
	}
	twice := slices.Concat(secret, secret)
	if different := len(slices.Compact(slices.Sorted(slices.Values(secret)))); different < fewDifferent || bytes.Contains(twice[1:len(twice)-1], secret) {
		warnings = append(warnings, "a JWT secret has few different characters or repeats a short string, and may be guessed: use at least 32 random bytes")
	}
	if quote := secret[0]; (quote == '"' || quote == '\'') && quote == secret[len(secret)-1] {
		warnings = append(warnings, "a JWT secret has quotes around it; every token is refused unless the issuer's secret has them too: remove them if unintended")
	}
	if len(bytes.TrimSpace(secret)) != len(secret) {
		warnings = append(warnings, "a JWT secret begins or ends with whitespace or a newline; every token is refused unless the issuer's secret does too: remove it if unintended")
	}
	return warnings
}

// checkSecret refuses secrets that protect nothing.
func checkSecret(secret []byte) error {
	switch {
	case len(bytes.TrimSpace(secret)) == 0:
		return errors.New("is empty")
	case bytes.Contains(secret, []byte("-----BEGIN ")):
		// Anyone with the public key could sign tokens.
		return errors.New("is PEM data: give it as the public key")
	case len(secret) < minSecretBytes:
		return fmt.Errorf("has less than %d bytes and can be guessed: use 32 random bytes", minSecretBytes)
	}
	return nil
}
