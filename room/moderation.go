package room

import (
	"context"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/meta"
)

// Moderator is the part of a [Host] that moderates people, not only their sessions.
type Moderator interface {
	// Moderate imposes a measure for d, on all present and future sessions of its subject in a room, which need not
	// exist. A subject has at most one ban and one grant: the measure replaces the earlier measure of its kind, and a
	// zero duration lifts that. A room keeps the latest 1000 of each kind. Moderate returns once the measure is
	// durable. It may return an error wrapping [ErrBadMeasure].
	Moderate(ctx context.Context, room string, m Measure, d time.Duration) error
	// Measures lists the measures that are in effect in a room, including the bans of clients.
	Measures(ctx context.Context, room string) ([]Measure, error)
}

// Measure is a ban, or a grant that takes precedence over a subject's tokens and over [Host.SetPermission].
// When a grant ends, each session has its own rights again. The fields are:
//
//	Subject    string     // as in SessionInfo
//	Client     string     // instead of Subject, for a ban as by Host.Ban
//	Ban        bool       // false for a grant
//	Reason     string     // of a ban, for the client
//	Permission Permission // of a grant; empty leaves each session its own permission
//	Role       *string    // of a grant; nil leaves each session its own role, and "" is the default role
//	Until      int64      // a time in 10 µs since 1970, which Moderate ignores
type Measure = meta.Measure

// ErrBadMeasure is wrapped by the error that says what is wrong with a [Measure], such as a role that the rules lack.
var ErrBadMeasure = driver.ErrBadMeasure
