package server

import (
	"log/slog"
	"net"
	"net/url"

	"github.com/weftsync/weft/cmd/weft/internal/settings"
)

// insecureSettings lists insecure settings and how to fix them. Each may be intentional on a trusted
// network.
func insecureSettings(o *settings.Server) (list []string) {
	add := func(is bool, text string) {
		if is {
			list = append(list, text)
		}
	}
	open := o.AdminListen != "" && !isLoopback(o.AdminListen)
	add(open && o.Pprof, "--pprof lets anyone who can reach the admin address read this process's memory and keep it busy: turn it off, or set --admin-listen 127.0.0.1:9090")
	add(open && !o.Pprof, "the admin address can be reached from other machines: restrict it to monitoring and operators, or set --admin-listen 127.0.0.1:9090")
	add(o.APIListen != "" && !isLoopback(o.APIListen) && o.APIKeys == nil, "the HTTP API can be reached from other machines, but refuses their requests without keys: set --api-keys-file; `weft keys new` creates a key")
	unverified := o.Shared() && o.Cluster.Redis.TLSConfig != nil && o.Cluster.Redis.TLSConfig.InsecureSkipVerify
	add(unverified, "--redis-tls-skip-verify accepts any certificate: whoever can intercept the connection to Redis can read its password and every room; use --redis-ca-file if you can get the CA")
	add(plainHTTP(o.Auth.JWT.JWKSURL), "the keys that verify tokens are fetched over plain http: anyone who can alter them in transit can forge tokens for every room; use https")
	add(plainHTTP(o.Auth.Webhook.URL), "every client's token goes to the webhook over plain http, where others can read it and forge the answer; use https")
	return list
}

// plainHTTP reports whether address is a non-loopback http URL, and so open to eavesdropping.
func plainHTTP(address string) bool {
	u, err := url.Parse(address)
	return err == nil && u.Scheme == "http" && !isLoopback(net.JoinHostPort(u.Hostname(), "0"))
}

func warnDev(address string, log *slog.Logger) {
	const text = "development mode: any token may read and write every room"
	if isLoopback(address) {
		log.Warn(text+"; only this machine can connect, so in a container set --listen :8080", "listen", address)
		return
	}
	log.Warn(text+", and so may everyone who can reach this address: set --listen 127.0.0.1:8080 to allow only this machine", "listen", address)
}

// isLoopback reports whether only this machine can reach an address.
func isLoopback(address string) bool {
	host, _, err := net.SplitHostPort(address)
	return err == nil && (host == "localhost" || net.ParseIP(host).IsLoopback())
}
