package weft

import (
	"errors"
	"fmt"

	"github.com/weftsync/weft/internal/text/setting"
	"github.com/weftsync/weft/room"
)

// spelling is how the messages of a server from [Open] name its settings.
var spelling = setting.Spelling{Terms: terms, Invalid: cannotBeUsed}

var terms = map[setting.Term]string{
	setting.AcceptRate:       "Settings.Sockets.AcceptRate",
	setting.AllowedOrigins:   "Config.AllowedOrigins",
	setting.ArchiveURL:       "Config.Storage",
	setting.ClusterID:        "Settings.Cluster.ClusterID",
	setting.DataDir:          "Config.DataDir",
	setting.GossipInsecure:   "Settings.Cluster.GossipInsecure",
	setting.GossipKey:        "Config.GossipKey",
	setting.GossipListen:     "Config.GossipListen",
	setting.Join:             "Config.Join",
	setting.MaxConnections:   "Settings.Sockets.MaxConnections",
	setting.MaxFileBytes:     "Config.Files.MaxFileBytes",
	setting.MaxRoomFileBytes: "Config.Files.MaxRoomBytes",
	setting.MemoryLimit:      "GOMEMLIMIT",
	setting.NodeName:         "Settings.Cluster.NodeName",
	setting.PeerListen:       "Settings.Cluster.PeerListen",
	setting.RedisPrefix:      "Settings.Cluster.Prefix",
	setting.RedisURL:         "Config.Redis",
	setting.RedisVolatile:    "Config.RedisVolatile",
	setting.TrustedProxies:   "Settings.Sockets.TrustedProxies",
	setting.WAL:              "Config.DataDir",

	setting.StartItWithArchive:     "set Config.Storage to an archive",
	setting.StartItWithFiles:       "set Config.Files",
	setting.StartItWithRules:       "set Config.Rules",
	setting.StartServerWithArchive: "set Config.Storage to an archive",
	setting.StartServerWithFiles:   "set Config.Files",
	setting.GossipFieldsHint:       "",
	setting.WALOff:                 "Config.NoLog",
	setting.StartTimeoutExceeded:   "weft.Open has waited for a minute",
}

// fieldError returns the error for a field of [Config].
func fieldError(field, format string, args ...any) error {
	return &room.ConfigError{Field: "weft.Config." + field, Problem: fmt.Errorf(format, args...)}
}

// cannotBeUsed returns the error for a setting that has failed when it was opened.
func cannotBeUsed(term setting.Term, err error) error {
	return &room.ConfigError{Field: "weft." + terms[term], Problem: fmt.Errorf("cannot be used: %w", err)}
}

// spellFields spells the setting in each [room.ConfigError] that a building block has returned. err may be nil.
func spellFields(err error) {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		for _, err := range joined.Unwrap() {
			spellFields(err)
		}
		return
	}
	invalid, ok := errors.AsType[*room.ConfigError](err)
	if !ok {
		return
	}
	if term, ok := setting.OfField(invalid.Field); ok {
		invalid.Field = "weft." + terms[term]
	}
}
