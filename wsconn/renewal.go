package wsconn

import (
	"context"
	"fmt"
	"time"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/room"
)

// renewal authorizes the new tokens of one session.
//
// If the authorizer cannot decide, the token is tried again, and the session keeps its grant until that ends. A grant may
// have no end, and an application's error, panic or silence may be meant as a refusal. Such a session ends after the grace
// period, unless a later try succeeds. Only the outage of one of Weft's own authorizers is known to be no refusal.
type renewal struct {
	client  *client
	request *pageRequest // may be nil

	// guarded by the client's mu
	try         int // the number of the call that is under way
	grantEnds   bool
	provisional bool // the session has an expiry only because the authorizer has failed
}

func (n *renewal) authorize(r room.TokenRefresh) (room.Grant, error) {
	c := n.client
	try := n.begin()
	stop := context.AfterFunc(r.Context, func() { // the authorizer may never return
		c.mu.Lock()
		defer c.mu.Unlock()
		n.failedLocked(try, r.Context.Err())
	})
	refresh := admission{target: c.target, token: r.Token, refresh: true, request: n.request}
	grant, err := c.authorize(r.Context, refresh, nil)
	stop()
	no := refusalFor(err)
	if no != nil {
		c.refusals.logOnly(recordOf(no, refresh))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	defer n.endLocked(try)
	switch {
	case no != nil && (no.reason == authorizerDown || driver.IsAuthorizerOutage(err)):
		n.failedLocked(try, err)
		return grant, fmt.Errorf("%w: %w", room.ErrUndecided, err)
	case no != nil: // not err itself, since a time-out or ErrUndecided in its chain would keep the session
		return grant, authz.Deny(no.text)
	case r.Context.Err() != nil: // too late: there may be a newer token
		n.failedLocked(try, r.Context.Err())
		return grant, r.Context.Err()
	}
	c.bearer = bearer{grant.Subject, grant.TokenID}
	n.grantEnds, n.provisional = ends(grant), false
	c.expireLocked(grant.Expires)
	return grant, nil
}

func (n *renewal) begin() (try int) {
	n.client.mu.Lock()
	defer n.client.mu.Unlock()
	n.try++
	return n.try
}

func (n *renewal) endLocked(try int) {
	if try == n.try {
		n.try++
	}
}

// failedLocked sets an expiry on the session, if it needs one, after the authorizer has made no decision.
func (n *renewal) failedLocked(try int, err error) {
	switch {
	case try != n.try: // the call has returned, or a later one has begun
	case n.grantEnds:
	case driver.IsAuthorizerOutage(err):
		n.provisional = false
		n.client.stopExpiryLocked()
	case !n.provisional:
		n.provisional = true
		n.client.expireLocked(time.Now())
	}
}

func ends(g room.Grant) bool { return !g.Expires.IsZero() && time.Until(g.Expires) <= maxGrantLifetime }
