package redisx

import (
	"context"
	_ "embed" // for the script

	"github.com/redis/go-redis/v9"
)

//go:embed anyway.lua
var anywayText string

// AnywayScript is what [Anyway] runs.
var AnywayScript = redis.NewScript(anywayText)

// Write is a write command, its key, and its other arguments.
type Write []any

// Anyway runs writes in one script, even if Redis is full. It is for the writes that a cluster or
// its operators need to recover from that state. In a Redis Cluster all keys must be in one slot.
// In a pipeline the script is sent as source.
func Anyway(ctx context.Context, c redis.Scripter, writes ...Write) *redis.Cmd {
	var keys []string
	var args []any
	for _, w := range writes {
		keys = append(keys, w[1].(string))
		args = append(append(args, w[0], len(w)-2), w[2:]...)
	}
	if pipe, ok := c.(redis.Pipeliner); ok {
		return AnywayScript.Eval(ctx, pipe, keys, args...)
	}
	return AnywayScript.Run(ctx, c, keys, args...)
}
