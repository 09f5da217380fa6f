// Package setting lets a message name a setting without knowing how the running program spells it. The same setting is
// the flag --join in `weft serve`, and the field Config.Join in weft.Open.
//
// A message names a [Term], and the program supplies a [Spelling]:
//
//	log.Warn(env.Spelling.Sprintf("point %s at another node", setting.Join))
//
// The parts take the spelling from their node's environment.
package setting

import (
	"fmt"
	"slices"
)

// Term is a setting, or a phrase that depends on how settings are given. Its value is its spelling on the command line.
type Term string

// The settings that messages name.
const (
	AcceptRate       Term = "--accept-rate"
	AllowedOrigins   Term = "--allowed-origins"
	ArchiveURL       Term = "--archive-url"
	ClusterID        Term = "--cluster-id"
	DataDir          Term = "--data-dir"
	GossipInsecure   Term = "--gossip-insecure"
	GossipKey        Term = "--gossip-key"
	GossipListen     Term = "--gossip-listen"
	Join             Term = "--join"
	MaxConnections   Term = "--max-connections"
	MaxFileBytes     Term = "--max-file-bytes"
	MaxRoomFileBytes Term = "--max-room-file-bytes"
	MemoryLimit      Term = "--memory-limit"
	NodeName         Term = "--node-name"
	PeerListen       Term = "--peer-listen"
	RedisPrefix      Term = "--redis-prefix"
	RedisURL         Term = "--redis-url"
	RedisVolatile    Term = "--redis-volatile"
	TrustedProxies   Term = "--trusted-proxies"
	WAL              Term = "--wal"
)

// The phrases in which more than a setting's name depends on the program.
const (
	StartItWithArchive     Term = "start it with --archive-url"
	StartItWithFiles       Term = "start it with --files"
	StartItWithRules       Term = "start it with --rules-file"
	StartServerWithArchive Term = "start the server with --archive-url"
	StartServerWithFiles   Term = "start the server with --files"
	// GossipFieldsHint is for a program that uses package cluster directly.
	GossipFieldsHint     Term = " (in Go: GossipKey and GossipInsecure)"
	WALOff               Term = "--wal off"
	StartTimeoutExceeded Term = "start-timeout exceeded"
)

// byField has the settings that a part names by its own field, in a room.ConfigError.
var byField = map[string]Term{
	"cluster.Config.GossipKeys":    GossipKey,
	"cluster.Config.GossipListen":  GossipListen,
	"cluster.Config.Join":          Join,
	"cluster.Config.Redis":         RedisURL,
	"wsconn.Config.AllowedOrigins": AllowedOrigins,
}

// OfField returns the setting behind the Field of a room.ConfigError.
func OfField(field string) (_ Term, ok bool) {
	term, ok := byField[field]
	return term, ok
}

// Spelling is how one program names its settings. The zero value is the command line's.
type Spelling struct {
	// Terms has the terms that the program spells differently from the command line.
	Terms map[Term]string
	// Invalid returns the program's error for a setting whose value cannot be used. Only a whole node needs it.
	Invalid func(Term, error) error
}

// OfBuildingBlocks is the spelling for a program that puts the packages together itself.
var OfBuildingBlocks = Spelling{Terms: map[Term]string{
	MemoryLimit:            "GOMEMLIMIT",
	StartItWithArchive:     "give its host an archive as the Storage",
	StartItWithFiles:       "pass a files.Service to ServeFile",
	StartItWithRules:       "give its host Rules",
	StartServerWithArchive: "give the host an archive as its Storage",
	StartServerWithFiles:   "give the API a files.Service",
}}

// Of returns the spelling of a term.
func (s Spelling) Of(term Term) string {
	if text, ok := s.Terms[term]; ok {
		return text
	}
	return string(term)
}

// Sprintf is [fmt.Sprintf] that spells each argument of type [Term]. Other arguments may be users' text, and stay as they are.
func (s Spelling) Sprintf(format string, args ...any) string {
	spelled := slices.Clone(args)
	for i, arg := range args {
		if term, ok := arg.(Term); ok {
			spelled[i] = s.Of(term)
		}
	}
	return fmt.Sprintf(format, spelled...)
}
