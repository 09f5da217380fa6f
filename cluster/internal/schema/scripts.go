// Package schema defines every key that a cluster has in Redis ([Keys]) and every script that it runs.
package schema

import (
	"embed"

	"github.com/redis/go-redis/v9"
)

//go:embed scripts
var scriptFiles embed.FS

// The scripts. Each file says what its script does, and then names its keys and arguments.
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
	AnywayScript    = plainScript("anyway")
	LoadScript      = plainScript("load")
	FieldsScript    = plainScript("fields")

	// These write on behalf of an owner. See [Fenced].
	ReleaseScript = fencedScript("release")
	TrimScript    = fencedScript("trim")
	RetakeScript  = fencedScript("retake")
	CheckedScript = fencedScript("checked")
	BrokeScript   = fencedScript("broke")
	LookScript    = fencedScript("look")
	SaveScript    = fencedScript("save")

	// The queues of webhooks.
	HooksAppendScript        = fencedScript("hooks/append")
	HooksRefuseScript        = plainScript("hooks/refuse")
	HooksReportRefusedScript = plainScript("hooks/reportrefused")
	HooksAdvanceScript       = plainScript("hooks/advance")

	// The archive.
	ArchiveAdoptScript = fencedScript("archive/adopt")
	ArchiveDueScript   = fencedScript("archive/due")
	ArchiveCoolScript  = fencedScript("archive/cool")

	// The migration from release 0.1.
	MigrateLockScript   = plainScript("migrate/lock")
	MigrateBeginScript  = plainScript("migrate/begin")
	MigrateFreezeScript = plainScript("migrate/freeze")
	MigrateClaimScript  = plainScript("migrate/claim")
	MigrateFinishScript = fencedScript("migrate/finish")
	MigrateEndScript    = plainScript("migrate/end")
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

func fencedScript(name string) *redis.Script { return named(name, Fenced(scriptText(name))) }

// Fenced returns a script that only a partition's owner can run, through a checkpoint.Fence. The
// fence uses KEYS[1] to KEYS[4] ([Keys.Fence]) and ARGV[1] to ARGV[5] (epoch, owner, and what Redis
// must have). A refused script fails before body runs.
func Fenced(body string) *redis.Script { return redis.NewScript(scriptText("fence") + body) }

func named(name string, s *redis.Script) *redis.Script {
	scriptNames[s.Hash()] = name + ".lua"
	return s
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
