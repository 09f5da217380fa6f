package wsconn

import (
	"errors"
	"time"

	"github.com/weftsync/weft/room"
)

// Validate returns a [room.ConfigError] for each invalid field, joined into one error, or nil if
// the config is valid. [NewServer] calls it.
func (c Config) Validate() error {
	var invalid []error
	check := func(field, problem string, is bool) {
		if is {
			invalid = append(invalid, &room.ConfigError{Field: "wsconn.Config." + field, Problem: errors.New(problem)})
		}
	}
	check("Rooms", "is not set", c.Rooms == nil)
	check("Authorizer", "is not set", c.Authorizer == nil)
	negative := func(field string, is bool) { check(field, "is negative", is) }
	negative("MaxMessageBytes", c.MaxMessageBytes < 0)
	negative("MaxQueueBytes", c.MaxQueueBytes < 0)
	negative("MaxConnections", c.MaxConnections < 0)
	negative("AcceptRate", c.AcceptRate < 0)
	negative("MaxSessionsPerClient", c.MaxSessionsPerClient < 0)
	negative("MaxJoinsPerSecond", c.MaxJoinsPerSecond < 0)
	negative("MaxFramesPerSecond", c.MaxFramesPerSecond < 0)
	negative("MaxBytesPerSecond", c.MaxBytesPerSecond < 0)
	negative("MaxConnectionsPerAddress", c.MaxConnectionsPerAddress < 0)
	negative("MaxJoinsPerAddress", c.MaxJoinsPerAddress < 0)
	negative("MaxFramesPerAddress", c.MaxFramesPerAddress < 0)
	negative("MaxBytesPerAddress", c.MaxBytesPerAddress < 0)
	_, err := parseProxies(c.TrustedProxies)
	check("TrustedProxies", "has an entry that is neither an address nor a range such as 10.0.0.0/8", err != nil)
	for _, d := range []struct {
		field string
		value time.Duration
	}{{"MaxConnectionAge", c.MaxConnectionAge}, {"PingInterval", c.PingInterval}, {"PongTimeout", c.PongTimeout}, {"HandshakeTimeout", c.HandshakeTimeout},
		{"WriteTimeout", c.WriteTimeout}, {"MessageTimeout", c.MessageTimeout}, {"TokenGrace", c.TokenGrace}} {
		negative(d.field, d.value < 0)
	}
	for _, origin := range c.AllowedOrigins {
		if problem := originProblem(origin); problem != "" {
			check("AllowedOrigins", problem, true)
			break
		}
	}
	return errors.Join(invalid...)
}
