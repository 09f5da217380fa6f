package settings

import (
	"errors"
	"fmt"
	"net"
	"slices"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/room"
)

// Read calls [Table.Read] on the server's table t, then runs the checks that span several settings.
// It opens no connections.
func (o *Server) Read(t Table, from Sources) (problems []error) {
	from.InFile = t
	rest, problems := t.Read(from)
	if len(rest) > 0 {
		problems = append(problems, NoArguments(from.Command))
	}
	if invalid := o.readFiles(t); len(invalid) > 0 {
		return append(problems, invalid...) // further problems could be side effects of these
	}
	o.finish()
	if o.OnePort {
		problems = append(problems, o.useOnePort(t, from.Env)...)
	} else if listen := t.find("listen"); o.Dev && !listen.IsSet() {
		o.Listen, listen.text = devListen, devListen
	}
	problems = append(problems, o.check(t, slices.ContainsFunc(problems, isUnread))...)
	return slices.CompactFunc(problems, func(a, b error) bool { return a.Error() == b.Error() })
}

// NoArguments returns the error for positional arguments to a command that takes only flags. It
// does not quote them, since one may be part of a secret.
func NoArguments(command string) error {
	return UsageError("%s takes flags only, not arguments; to turn a switch off, write --flag=false", command)
}

// check finds conflicting settings. unread means that some settings could not be read.
func (o *Server) check(t Table, unread bool) (problems []error) {
	add := func(err error) {
		if err != nil {
			problems = append(problems, err)
		}
	}
	for _, err := range errorList(o.validate()) {
		add(t.Translate(err))
	}
	if o.Pprof && o.AdminListen == "" {
		add(Invalid("pprof", "needs an admin-listen address, which is empty"))
	}
	if o.redis = "redis-url-file"; t.find(o.redis).text == "" {
		o.redis = "redis-url"
	}
	shared := t.find(o.redis).text != "" // whether or not it is valid
	if peer := t.find("peer-listen"); shared && !peer.IsSet() {
		_, second := o.conflictingAddresses(shared)
		o.Cluster.PeerListen = "" // the cluster's own default, which gives way if it is taken
		if second == peer.Name {
			o.Cluster.PeerListen = ":0"
			peer.warnings = append(peer.warnings, "another setting uses its default port, so this node takes a free one")
		}
	}
	if first, second := o.conflictingAddresses(shared); first != "" {
		add(t.find(second).Invalid("uses the same port as %s: each needs its own", first))
	}
	if !o.OnePort && o.AdminListen == "" && o.APIListen == "" {
		for _, keys := range []*Setting{t.find("api-keys-file"), t.find("api-keys")} {
			if keys.IsSet() {
				add(keys.Invalid("has no effect without an address for the HTTP API: set api-listen"))
			}
		}
	}
	if o.redisCert.SkipVerify && o.files.redisCA != "" {
		add(t.find("redis-ca-file").Invalid("has no effect with redis-tls-skip-verify: remove one of them"))
	}
	archived := o.Archive.Given(t)
	if archived && o.Store == StoreMemory && !shared {
		add(t.find("store").Invalid("cannot be memory with archive-url, because rooms are then stored in the archive"))
	}
	if save := t.find("save-interval"); save.IsSet() && archived && !shared {
		save.warnings = append(save.warnings, "has no effect on one node with archive-url: set archive-interval")
	}
	for _, s := range t.All() {
		if s.IsSet() && (s.Only == WithArchive || s.Only == InClusterWithArchive) && !archived {
			add(s.Invalid("has no effect without archive-url"))
			continue
		}
		if s.IsSet() && s.Only == OneNode && shared {
			err := s.Invalid("has no effect with redis-url, because rooms are then stored in Redis")
			if s.Name == "data-dir" {
				err = fmt.Errorf("%w. If an archive has taken that folder over, remove the folder: an import would bring erased rooms back. "+
					"Otherwise, if it has rooms that the cluster lacks, %s", err, t.ImportAdvice(o.DataDir))
			}
			add(err)
		}
		if s.IsSet() && !shared && (s.Only == InCluster || s.Only == InClusterWithArchive || s.Only == InClusterOrWithArchive && !archived) {
			add(s.Invalid("has no effect without redis-url, the Redis through which nodes share rooms"))
		}
	}
	add(o.chooseWAL(t))
	add(o.chooseFiles(t, archived || !shared))
	add(o.Webhooks.check(t))
	return append(problems, o.checkAuth(t, unread)...)
}

// validate has each package validate its config, with placeholders for the parts not built yet.
func (o *Server) validate() error {
	sockets, shared := o.Sockets, o.Cluster
	sockets.Rooms, sockets.Authorizer = new(room.Manager), authz.Insecure{}
	if shared.Redis == nil {
		shared.Redis = new(redis.UniversalOptions)
	}
	return errors.Join(sockets.Validate(), shared.Validate())
}

// conflictingAddresses returns the names of two listen addresses that conflict, if any.
func (o *Server) conflictingAddresses(shared bool) (first, second string) {
	listeners := [][2]string{{"listen", o.Listen}, {"admin-listen", o.AdminListen}, {"api-listen", o.APIListen}}
	if shared {
		listeners = append(listeners, [2]string{"gossip-listen", o.Cluster.GossipListen}, [2]string{"peer-listen", o.Cluster.PeerListen})
	}
	every := func(host string) bool { return host == "" || host == "0.0.0.0" || host == "::" }
	for n, b := range listeners {
		hostB, portB, err := net.SplitHostPort(b[1])
		if err != nil || portB == "0" {
			continue // disabled, or any free port
		}
		for _, a := range listeners[:n] {
			hostA, portA, err := net.SplitHostPort(a[1])
			if err == nil && portA == portB && (hostA == hostB || every(hostA) || every(hostB)) {
				return a[0], b[0]
			}
		}
	}
	return "", ""
}

// checkAuth requires exactly one kind of authorization, since two would be ambiguous.
func (o *Server) checkAuth(t Table, unread bool) (problems []error) {
	chosen := t.chosen()
	switch {
	case o.Dev && len(chosen) > 0:
		return []error{chosen[0].Invalid("cannot be set together with dev, which lets everyone in")}
	case len(chosen) == 0 && !o.Dev && unread:
		return nil // the unread settings may choose an authorizer
	case len(chosen) == 0 && !o.Dev:
		return []error{Invalid("authorization", "no method is configured: set --auth-jwt-secret, --auth-jwt-secret-file, --auth-jwks-url, --auth-public-key-file or --auth-webhook-url, or --dev to let everyone in on your own machine")}
	case len(chosen) > 1:
		return []error{chosen[0].Invalid("cannot be set together with %s", chosen[1].Name)}
	}
	kind, mode := "dev", t.chosenMode()
	if !o.Dev {
		kind = chosen[0].Name
	}
	for _, s := range t.All() {
		if s.IsSet() && (s.Only == ByJWT || s.Only == ByWebhook) && s.Only != mode {
			problems = append(problems, s.Invalid("has no effect with %s", kind))
		}
	}
	var err error
	switch mode {
	case ByJWT:
		err = o.Auth.JWT.Validate()
	case ByWebhook:
		err = o.Auth.Webhook.Validate()
	}
	if err != nil {
		problems = append(problems, t.Translate(err))
	}
	return problems
}

// errorList splits an error built by errors.Join.
func errorList(err error) (list []error) {
	if err == nil {
		return nil
	}
	joined, ok := err.(interface{ Unwrap() []error }) // joins inside a wrapped error stay intact
	if !ok {
		return []error{err}
	}
	for _, e := range joined.Unwrap() {
		list = append(list, errorList(e)...)
	}
	return list
}
