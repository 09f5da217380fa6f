// Package schema defines the cluster's Redis keys and the scripts that use them.
package schema

import (
	"embed"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/redisx"
)

//go:embed scripts/*.lua
var scriptFiles embed.FS

// The scripts. Each file documents its script's purpose, keys and arguments.
var (
	AppendScript    = plainScript("append")
	ClaimScript     = plainScript("claim")
	EmitScript      = plainScript("emit")
	RenewScript     = plainScript("renew")
	TombstoneScript = plainScript("tombstone")
	TidyScript      = plainScript("tidy")
	RingScript      = plainScript("ring")
	PartScript      = plainScript("part")
	MoveScript      = plainScript("move")
	LowerScript     = plainScript("lower")
	LaterScript     = plainScript("later")
	AgreeScript     = plainScript("agree")
	PermitScript    = plainScript("permit")
	ReceiptScript   = plainScript("receipt")

	// These write on behalf of an owner. Run them through a [checkpoint.Fence].
	ReleaseScript = fencedScript("release")
	TrimScript    = fencedScript("trim")
	RetakeScript  = fencedScript("retake")
	CheckedScript = fencedScript("checked")
	BrokeScript   = fencedScript("broke")
	LookScript    = fencedScript("look")
)

func scriptText(name string) string {
	text, err := scriptFiles.ReadFile("scripts/" + name + ".lua")
	if err != nil {
		panic(err) // it is embedded
	}
	return string(text)
}

// scriptNames maps a script's hash or text, whichever a command carries, to its name.
var scriptNames = map[string]string{}

func plainScript(name string) *redis.Script {
	scriptNames[scriptText(name)] = name + ".lua"
	return named(name, redis.NewScript(scriptText(name)))
}

func fencedScript(name string) *redis.Script {
	return named(name, checkpoint.FencedScript(scriptText(name)))
}

func named(name string, s *redis.Script) *redis.Script {
	scriptNames[s.Hash()] = name + ".lua"
	return s
}

func init() {
	named("anyway", redisx.AnywayScript)
	for name, s := range checkpoint.Scripts() {
		named(name, s)
	}
}

// CommandName returns the metric label for a command: the name of its script, or else of the
// command itself. Only names that this program uses occur, so cardinality is low.
func CommandName(cmd redis.Cmder) string {
	name := cmd.Name()
	if args := cmd.Args(); len(args) > 1 && (name == "evalsha" || name == "eval") {
		if script, _ := args[1].(string); scriptNames[script] != "" {
			return scriptNames[script]
		}
	}
	return name
}
