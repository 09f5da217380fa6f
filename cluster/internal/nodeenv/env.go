// Package nodeenv holds the state that a node's components share during one incarnation: its id, Redis
// clients, lease, error reporting and lifetime. It depends on none of those components.
package nodeenv

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/weftsync/weft/cluster/internal/lease"
	"github.com/weftsync/weft/cluster/internal/redishealth"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/driver"
)

// Env is the environment of one incarnation. Its fields are set before any component runs and never change.
type Env struct {
	*driver.Env // outlasts the incarnation

	ID    string    // unique to this incarnation
	Start time.Time // reference for its relative times
	Log   *slog.Logger
	Keys  schema.Keys
	redisx.Clients
	Outages  *redishealth.OutageLog
	Lease    *lease.Lease
	Headroom *redishealth.Headroom

	// Ctx is canceled when the incarnation ends. Tasks then stop and are awaited.
	Ctx   context.Context
	Tasks sync.WaitGroup
	// Ended receives the first reason why the incarnation cannot continue; see [Env.End].
	Ended chan error
}

// End reports that the incarnation cannot continue.
func (l *Env) End(why error) {
	select {
	case l.Ended <- why:
	default:
	}
}
