package cluster

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"sync/atomic"

	"github.com/redis/go-redis/v9"
)

// Credentials holds a Redis user and password that may change while a node runs. It is safe for
// concurrent use.
type Credentials struct{ now atomic.Pointer[login] }

type login struct{ user, password string }

// NewCredentials returns Credentials initialized with o's user and password, and makes o use them.
// A change applies to new connections; existing ones stay open, which Redis allows. The Sentinel
// login is separate and cannot change.
func NewCredentials(o *redis.UniversalOptions) *Credentials {
	c := &Credentials{}
	c.Set(o.Username, o.Password)
	o.CredentialsProvider = c.get
	return c
}

// Set changes the user, which may be empty, and the password.
func (c *Credentials) Set(user, password string) { c.now.Store(&login{user, password}) }

func (c *Credentials) get() (user, password string) {
	l := c.now.Load()
	return l.user, l.password
}

// PresentCertificate makes TLS connections to Redis (rediss://) and its Sentinels present a client
// certificate. current is called for each new connection, so the certificate can be renewed.
func PresentCertificate(o *redis.UniversalOptions, current func() *tls.Certificate) error {
	if o.TLSConfig == nil {
		return errNoTLS
	}
	o.TLSConfig.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return current(), nil }
	return nil
}

var errNoTLS = errors.New("has no effect without TLS: begin the Redis URL with rediss://")

// TrustOnly makes TLS connections to Redis (rediss://) trust only the given PEM-encoded CA
// certificates.
func TrustOnly(o *redis.UniversalOptions, pem []byte) error {
	if o.TLSConfig == nil {
		return errNoTLS
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(pem) {
		return errors.New("has no certificate in PEM, which begins with -----BEGIN CERTIFICATE-----")
	}
	o.TLSConfig.RootCAs = pool
	return nil
}
