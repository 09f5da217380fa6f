package cluster

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"sync/atomic"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/redishealth"
	"github.com/weftsync/weft/cluster/internal/schema"
)

// Credentials holds a Redis user and password that may change while a node runs. It is safe for
// concurrent use.
type Credentials struct {
	options *redis.UniversalOptions
	now     atomic.Pointer[login]
}

type login struct{ user, password string }

// NewCredentials returns Credentials initialized with o's user and password, and makes o use them.
// A change applies to new connections; existing ones stay open, which Redis allows. The Sentinel
// login is separate and cannot change.
func NewCredentials(o *redis.UniversalOptions) *Credentials {
	c := &Credentials{options: o}
	c.Set(o.Username, o.Password)
	o.CredentialsProvider = c.get
	return c
}

// Set changes the user, which may be empty, and the password, without trying them.
func (c *Credentials) Set(user, password string) { c.now.Store(&login{user, password}) }

// Rotate is [Credentials.Set], once a new connection has shown that Redis takes the login, and that the user may run a
// node's commands. After an error, the previous login stays in use. prefix is [Config.Prefix].
func (c *Credentials) Rotate(ctx context.Context, prefix, user, password string) error {
	trial := *c.options
	trial.Username, trial.Password, trial.CredentialsProvider = user, password, nil
	if err := redishealth.CheckLogin(ctx, &trial, cmp.Or(prefix, schema.DefaultPrefix)); err != nil {
		return err
	}
	c.Set(user, password)
	return nil
}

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
