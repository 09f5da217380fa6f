package server

import (
	"context"
	"encoding/json"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"github.com/golang-jwt/jwt/v5"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/internal/assembly"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/internal/transport/web"
	"github.com/weftsync/weft/room"
)

// devAuthorizer admits everyone. It trusts the subject and the name in a JWT, so that the history and the admin page show
// an application's users. Any other token names nobody, since it may be a secret.
type devAuthorizer struct{ authz.Insecure }

// maxDevName limits a name from a token, in bytes.
const maxDevName = 200

// Authorize implements [authz.Authorizer].
func (d devAuthorizer) Authorize(ctx context.Context, info authz.Info) (room.Grant, error) {
	grant, err := d.Insecure.Authorize(ctx, info)
	claims := jwt.MapClaims{}
	if _, _, notJWT := jwt.NewParser(jwt.WithJSONNumber()).ParseUnverified(strings.TrimSpace(info.Token), claims); err == nil && notJWT == nil && claims["sub"] != nil {
		metadata := map[string]any{"sub": claims["sub"]}
		if name, ok := claims["name"].(string); ok {
			metadata["name"] = shorttext.Truncate(name, maxDevName)
		}
		grant.Metadata, err = json.Marshal(metadata)
	}
	return grant, err
}

// isDevOrigin reports whether a page may connect with --dev and no list of origins: the server's own, or one from localhost
// or a private address. Otherwise any site that the developer visits could read and write the rooms.
func (s *server) isDevOrigin(r *http.Request) bool {
	origin, err := url.Parse(r.Header.Get("Origin"))
	if err != nil {
		return false
	}
	if isLocalHost(origin.Hostname()) {
		return true
	}
	if !web.IsSameOrigin(r) {
		return false
	}
	// A site can point its own name at loopback (DNS rebinding), but only for plain HTTP. A tunnel's name has HTTPS.
	o := s.settings
	return !isLoopback(o.Listen) || origin.Scheme == "https" || assembly.HostsOf(o.Listen, o.AdminHosts).Has(origin.Host)
}

func isLocalHost(host string) bool {
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.IsLoopback() || ip.IsPrivate() || ip.IsLinkLocalUnicast() || ip.IsUnspecified()
	}
	return host == "localhost" || strings.HasSuffix(host, ".localhost")
}
