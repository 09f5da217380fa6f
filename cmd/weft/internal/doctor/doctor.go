// Package doctor checks Weft's environment: Redis, the archive, the ports between nodes, clocks,
// file descriptors, and the path from clients to nodes. [Run] produces findings, and a [Report] formats
// them for people or programs.
package doctor

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cmd/weft/internal/canary"
)

// Config selects what to check. An unset field gives a finding of level [Skipped].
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
	// ServerOptional means that it is not an error if no server responds.
	ServerOptional bool

	Timeout time.Duration // for everything but Hold
}

// Level is the severity of a finding.
type Level int

// The levels from OK on double as exit statuses.
const (
	Skipped Level = iota - 1 // the check had nothing to look at
	OK
	Warning
	Error
)

func (l Level) String() string { return [...]string{"skipped", "ok", "warning", "error"}[l-Skipped] }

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

// Subject returns the check's name, followed by its address if it has one.
func (f Finding) Subject() string { return strings.TrimSuffix(f.Check+" "+f.At, " ") }

// Run runs all checks concurrently. The skipped ones come last.
func Run(ctx context.Context, c Config) []Finding {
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
	made, left := split(withoutEchoes(slices.Concat(found...)))
	return append(made, left...)
}

// withoutEchoes removes the findings that only quote the error of the check of Redis, so that an outage is named once.
func withoutEchoes(all []Finding) []Finding {
	n := slices.IndexFunc(all, func(f Finding) bool { return f.Check == "redis" && f.Level == Error && f.Todo != "" })
	if n < 0 {
		return all
	}
	quote := ": " + all[n].Todo
	return slices.DeleteFunc(all, func(f Finding) bool { return strings.HasSuffix(f.Todo, quote) })
}

// split separates the findings of checks that were made from those of skipped ones. Neither list is nil.
func split(all []Finding) (made, left []Finding) {
	made, left = []Finding{}, []Finding{}
	for _, f := range all {
		if f.Level == Skipped {
			left = append(left, f)
		} else {
			made = append(made, f)
		}
	}
	return made, left
}

// skipped says why a check was not made, and how to enable it.
func skipped(check, why, todo string) []Finding {
	return []Finding{{Check: check, Level: Skipped, Text: "not checked, since " + why, Todo: todo}}
}

// Worst is the level of the worst finding.
func Worst(all []Finding) (worst Level) {
	for _, f := range all {
		worst = max(worst, f.Level)
	}
	return worst
}

// findingFrom builds a finding from a sentence that gives the remedy after its first colon.
func findingFrom(check string, level Level, at, sentence string) Finding {
	text, todo, _ := strings.Cut(sentence, ": ")
	return Finding{Check: check, Level: level, At: at, Text: text, Todo: todo}
}
