package cluster

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"
)

// ParseRedisURL parses a Redis address and credentials:
//
//	redis://user:password@host:6379/0      a single server; rediss:// for TLS
//	unix://user:password@/run/redis.sock   a single server on a Unix socket; ?db=1 selects a database
//	redis://:password@host1,host2,host3    a Redis Cluster, given some of its nodes
//	redis://host?cluster=true              a Redis Cluster, given one of its nodes
//	redis+sentinel://:password@host1,host2/mymaster/0
//	                                       the Sentinel master mymaster; rediss+sentinel:// for TLS
//
// In every scheme, valkey can stand for redis: valkey://, valkeys://, valkey+sentinel://.
//
// The default port is 6379, or 26379 for Sentinels. The user and password are for Redis itself,
// percent-encoded where needed. Sentinel credentials go in the options sentinel_username and
// sentinel_password. The option server_name sets the name to expect in Redis's certificate if it
// differs from the host, for example when Redis Cluster nodes advertise bare IP addresses.
//
// All other fields of the result are unset. Errors never quote the URL, so they cannot leak a
// password.
func ParseRedisURL(s string) (*redis.UniversalOptions, error) {
	scheme, rest, ok := strings.Cut(s, "://")
	if !ok {
		return nil, errors.New("is not a URL such as redis://user:password@host:6379")
	}
	if scheme = strings.ToLower(scheme); strings.HasPrefix(scheme, "valkey") {
		scheme = "redis" + strings.TrimPrefix(scheme, "valkey")
	}
	if strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r == 0x7f }) {
		return nil, errors.New("has a space or a control character: percent-encode it if it is part of the password")
	}
	rest, query, _ := strings.Cut(rest, "?")
	login, path := rest, ""
	if i := strings.IndexByte(rest, '/'); i >= 0 {
		login, path = rest[:i], rest[i+1:]
	}
	hosts := login[strings.LastIndexByte(login, '@')+1:]
	switch {
	case strings.Contains(rest, "://"):
		return nil, errors.New("names the scheme twice: put only commas between addresses, as in redis://host1,host2")
	case strings.ContainsAny(path+query, "@") || strings.Contains(rest+query, "#"):
		return nil, errors.New("has a misplaced @ or #: percent-encode /, ?, # and @ in the password")
	}
	o := &redis.UniversalOptions{}
	if err := parseLogin(o, strings.TrimSuffix(login[:len(login)-len(hosts)], "@")); err != nil {
		return nil, err
	}
	options, err := parseQuery(scheme, query)
	if err != nil {
		return nil, err
	}

	port, db := "6379", path
	switch scheme {
	case "redis", "rediss":
	case "redis+sentinel", "rediss+sentinel":
		port = "26379"
		o.MasterName, db, _ = strings.Cut(path, "/")
		if o.MasterName, err = url.PathUnescape(o.MasterName); err != nil || o.MasterName == "" {
			return nil, errors.New("lacks the Sentinel master name: redis+sentinel://host1,host2/mymaster")
		}
		o.SentinelUsername, o.SentinelPassword = options["sentinel_username"], options["sentinel_password"]
	case "unix":
		if hosts != "" || path == "" {
			return nil, errors.New("has no socket path: unix:///run/redis.sock, or unix://user:password@/run/redis.sock")
		}
		file, err := url.PathUnescape("/" + path)
		if err != nil {
			return nil, errors.New("has a path with a % that is not valid percent-encoding")
		}
		o.Addrs = []string{file}
		if o.DB, err = parseDB(options["db"]); err != nil {
			return nil, err
		}
		return o, nil
	default:
		return nil, errors.New("must begin with redis://, rediss://, unix://, redis+sentinel:// or rediss+sentinel://; valkey can stand for redis")
	}

	if o.Addrs, err = parseHosts(hosts, port); err != nil {
		return nil, err
	}
	if o.DB, err = parseDB(db); err != nil {
		return nil, err
	}
	if o.MasterName == "" {
		if o.IsClusterMode, err = parseCluster(options["cluster"], len(o.Addrs)); err != nil {
			return nil, err
		}
	}
	if o.IsClusterMode && o.DB != 0 {
		return nil, errors.New("names a database, but a Redis Cluster has only database 0")
	}
	if strings.HasPrefix(scheme, "rediss") {
		o.TLSConfig = &tls.Config{MinVersion: tls.VersionTLS12, ServerName: options["server_name"]}
	}
	return o, nil
}

func parseLogin(o *redis.UniversalOptions, login string) error {
	user, password, ok := strings.Cut(login, ":")
	var err1, err2 error
	o.Username, err1 = url.PathUnescape(user)
	o.Password, err2 = url.PathUnescape(password)
	switch {
	case err1 != nil || err2 != nil:
		return errors.New("has a user or a password with a % that is not valid percent-encoding: write %25")
	case login != "" && (!ok || password == ""):
		return errors.New("has a user without a password: write user:password@host, or :password@host")
	}
	return nil
}

// queryOptions lists the query options allowed for each scheme.
var queryOptions = map[string][]string{
	"redis":           {"cluster"},
	"rediss":          {"cluster", "server_name"},
	"redis+sentinel":  {"sentinel_username", "sentinel_password"},
	"rediss+sentinel": {"sentinel_username", "sentinel_password", "server_name"},
	"unix":            {"db"},
}

func parseQuery(scheme, query string) (map[string]string, error) {
	values, err := url.ParseQuery(query)
	if err != nil {
		return nil, errors.New("has options after the ? that are not correctly percent-encoded")
	}
	options := map[string]string{}
	for name, texts := range values {
		known, ok := queryOptions[scheme]
		if ok && !slices.Contains(known, name) { // not quoted: it may be part of a password
			return nil, fmt.Errorf("has an option that %s:// does not support (supported: %s); a ? in a password must be percent-encoded", scheme, strings.Join(known, ", "))
		}
		if len(texts) > 1 {
			return nil, errors.New("has an option twice")
		}
		options[name] = texts[0]
	}
	return options, nil
}

func parseHosts(list, port string) ([]string, error) {
	var addrs []string
	for i, host := range strings.Split(list, ",") {
		if strings.HasPrefix(host, "[") && strings.HasSuffix(host, "]") || !strings.Contains(host, ":") {
			host += ":" + port
		}
		name, number, err := net.SplitHostPort(host)
		if err != nil || !isHost(name) {
			return nil, fmt.Errorf("has a missing or invalid host in address %d: use host:port or [::1]:port", i+1)
		}
		if n, err := strconv.ParseUint(number, 10, 16); err != nil || n == 0 {
			return nil, fmt.Errorf("has no port between 1 and 65535 in address %d; a /, ? or # in a password must be percent-encoded", i+1)
		}
		addrs = append(addrs, net.JoinHostPort(name, number))
	}
	return addrs, nil
}

// isHost reports whether name can be a host name or an IP address.
func isHost(name string) bool {
	if net.ParseIP(name) != nil {
		return true
	}
	if zoned, _, ok := strings.Cut(name, "%"); ok {
		return net.ParseIP(zoned) != nil
	}
	return name != "" && len(name) <= 253 && !strings.ContainsFunc(name, func(r rune) bool {
		return r != '.' && r != '-' && r != '_' && (r < '0' || r > '9') && (r < 'a' || r > 'z') && (r < 'A' || r > 'Z')
	})
}

func parseDB(text string) (int, error) {
	if text == "" {
		return 0, nil
	}
	db, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return 0, errors.New("has a database that is not a number such as 0; a / in a password must be percent-encoded")
	}
	return int(db), nil
}

func parseCluster(text string, hosts int) (bool, error) {
	switch {
	case text == "" || text == "true":
		return hosts > 1 || text == "true", nil
	case text != "false":
		return false, errors.New("has a cluster option that is neither true nor false")
	case hosts > 1:
		return false, errors.New("names several hosts, and cluster=false; if they are Sentinels, begin with redis+sentinel://")
	}
	return false, nil
}
