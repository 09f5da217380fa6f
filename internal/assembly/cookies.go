package assembly

import "github.com/weftsync/weft/authz"

// CookieAuthorizer marks an authorizer that reads cookies, although the node keeps no context values for it.
type CookieAuthorizer struct{ authz.Authorizer }

// ReadsCookies tells package wsconn whether an operator must learn that cookies were withheld.
func (a admission) ReadsCookies() bool {
	_, marked := a.watch.Authorizer.(CookieAuthorizer)
	return marked || a.node.KeepContextValues
}
