// Package doctor checks Weft's environment: Redis, the archive, the ports between nodes, clocks,
// file descriptors, and the path from clients to nodes. [Run] produces findings, and a [Report] formats
// them for people or programs.
package doctor

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cmd/weft/internal/canary"
)

// Config selects what to check. Unset fields are skipped.
type Config struct {
	Redis  *redis.UniversalOptions
	Prefix string // of the cluster's keys

	// Join lists the gossip addresses of nodes, host:port. A name stands for all of its addresses.
	Join       []string
	GossipKeys []string
	PeerPort   string // of the same nodes

	// Archive reads the archive's marker, and returns the archive's name.
	Archive func(ctx context.Context) (name string, err error)

	MaxFiles       int // descriptor limit per process; 0 means unlimited
	MaxConnections int // sockets a node should accept; 0 if unknown

	// Balancer is the endpoint clients connect to. Hold limits how long a socket is kept open
	// there.
	Balancer *canary.Config
	Hold     time.Duration

	// Ready asks a server whether it is ready and what needs attention.
	Ready func(ctx context.Context) (ready bool, notes []string, err error)
	// MayBeAway means that it is not an error if no server responds.
	MayBeAway bool

	Timeout time.Duration // for everything but Hold
}

// Level is the severity of a finding.
type Level int

// The levels double as exit statuses.
const (
	OK Level = iota
	Warning
	Error
)

func (l Level) String() string { return [...]string{"ok", "warning", "error"}[l] }

// MarshalText encodes the level by name in JSON.
func (l Level) MarshalText() ([]byte, error) { return []byte(l.String()), nil }

// Finding is the result of a check.
type Finding struct {
	Check string `json:"check"` // such as "redis latency"
	Level Level  `json:"status"`
	At    string `json:"at,omitempty"` // the target, if there can be several
	Text  string `json:"finding"`
	Todo  string `json:"todo,omitempty"`
	// Metric names the measurement, including its unit. If it is empty, Value is meaningless.
	Metric string  `json:"metric,omitempty"`
	Value  float64 `json:"value"`
}

// Run runs all checks concurrently.
func Run(ctx context.Context, c Config) (all []Finding) {
	checks := []func(context.Context) []Finding{c.redis, c.layout, c.nodes, c.archive, c.ports, c.descriptors, c.server}
	found := make([][]Finding, len(checks)+1)
	var running sync.WaitGroup
	for n, check := range checks {
		running.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, c.Timeout)
			defer cancel()
			found[n] = check(ctx)
		})
	}
	running.Go(func() { found[len(checks)] = c.balancer(ctx) })
	running.Wait()
	for _, list := range found {
		all = append(all, list...)
	}
	return all
}

// Worst is the level of the worst finding.
func Worst(all []Finding) (worst Level) {
	for _, f := range all {
		worst = max(worst, f.Level)
	}
	return worst
}

// bad builds a finding from a sentence that gives the remedy after its first colon.
func bad(check string, level Level, at, sentence string) Finding {
	text, todo, _ := strings.Cut(sentence, ": ")
	return Finding{Check: check, Level: level, At: at, Text: text, Todo: todo}
}
