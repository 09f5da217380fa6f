package redisx

import (
	"context"

	"github.com/redis/go-redis/v9"
)

// Pipelined runs a script in a pipeline: by hash, or by source if Redis no longer knows the hash.
// It is not safe for concurrent use.
type Pipelined struct {
	Script  *redis.Script
	unknown bool // Redis replied NOSCRIPT
}

// Eval adds the script to a pipeline.
func (s *Pipelined) Eval(ctx context.Context, pipe redis.Pipeliner, keys []string, args ...any) *redis.Cmd {
	if s.unknown {
		return s.Script.Eval(ctx, pipe, keys, args...)
	}
	return s.Script.EvalSha(ctx, pipe, keys, args...)
}

// Observe records a command's outcome, so that the next command uses a form that Redis accepts.
func (s *Pipelined) Observe(err error) {
	switch {
	case err == nil:
		s.unknown = false
	case redis.HasErrorPrefix(err, "NOSCRIPT"):
		s.unknown = true
	}
}
