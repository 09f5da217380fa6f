package migrate

import (
	"embed"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/checkpoint"
)

// The keys that a migration adds, after the prefix.
const (
	// lockKey is a hash: the token and the progress of the node that is migrating.
	lockKey = "migrating"
	// leftKey is the set of partitions that may have unreadable rooms.
	leftKey = "unmigrated"
)

// The keys that it adds to a partition.
const (
	// aside precedes the names of the old log, base and tries.
	aside = "schema1:"
	// unreadableKey is a sorted set of the rooms that could not be converted.
	unreadableKey = aside + "unreadable"
	// elsewhereKey is a hash: room → the other partition that has its checkpoint. A program that
	// used store.Redis without a cluster chose the partitions itself.
	elsewhereKey = aside + "elsewhere"
)

// The values of the field migration in a partition's own hash.
const (
	frozen = "frozen"
	done   = "done"
)

// mark is the value of schema in cfg during a migration. Earlier releases quote it when they refuse
// to start.
const mark = "being migrated by a later release"

//go:embed scripts/*.lua
var scripts embed.FS

var (
	lockScript   = redis.NewScript(source("lock"))
	beginScript  = redis.NewScript(source("begin"))
	endScript    = redis.NewScript(source("end"))
	freezeScript = redis.NewScript(source("freeze"))
	claimScript  = redis.NewScript(source("claim"))
	finishScript = checkpoint.FencedScript(source("finish"))
)

func source(name string) string {
	text, _ := scripts.ReadFile("scripts/" + name + ".lua") // it is embedded
	return string(text)
}
