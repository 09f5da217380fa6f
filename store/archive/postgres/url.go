package postgres

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// Location is a connection URL that has been checked.
type Location struct {
	url, name string
	place     string // all of the URL but the user and the password
}

// String names the database in messages. It has no password.
func (l Location) String() string { return l.name }

// sets reports whether the URL has a parameter.
func (l Location) sets(name string) bool {
	_, query, _ := strings.Cut(l.url, "?")
	return strings.Contains("&"+query, "&"+name+"=")
}

var (
	// tableParams lists the parameters that decide which table is meant.
	tableParams = []string{"dbname", "host", "options", "port", "search_path", "service"}
	// otherParams lists the remaining parameters. pgx would send an unknown one to the server as a setting.
	otherParams = []string{
		"application_name", "channel_binding", "connect_timeout", "default_query_exec_mode", "passfile", "password",
		"pool_health_check_period", "pool_max_conn_idle_time", "pool_max_conn_lifetime", "pool_max_conn_lifetime_jitter",
		"pool_max_conns", "pool_min_conns", "require_auth", "servicefile", "sslcert", "sslkey", "sslmode", "sslnegotiation",
		"sslpassword", "sslrootcert", "sslsni", "statement_timeout", "target_session_attrs", "user",
	}
	// ignoredParams lists the parameters that services such as Supabase add to their URLs for other drivers.
	ignoredParams = []string{"connection_limit", "pgbouncer", "pool_timeout", "supa", "uselibpqcompat", "workaround"}

	// urlPattern matches the hosts, the database and the parameters. It is strict, so that no part of a password with a
	// special character is mistaken for one of them and shown.
	urlPattern = regexp.MustCompile(`^postgres(?:ql)?://(?:[^@/?]*@)?(` + host + `(?:,` + host + `)*)(/[^@/?#\s]*)?(?:\?([^@#]*))?$`)
)

const host = `(?:\[[^\]@/]+\]|[^@/?#:,\s]*)(?::\d{1,5})?`

// Parse reads postgres://user:password@host:port/database?sslmode=require. What is left out comes from
// the usual PG variables, such as PGPASSWORD. It does no I/O, and its errors contain no password.
func Parse(text string) (Location, error) {
	parts := urlPattern.FindStringSubmatch(text)
	if _, err := url.PathUnescape(text); err != nil || parts == nil {
		return Location{}, errors.New("the URL must look like postgres://user:password@host:port/database: " +
			"in a password, write @ as %40, / as %2F, ? as %3F and % as %25")
	}
	l := Location{url: text, name: "postgres://" + parts[1] + parts[2]}
	l.place = l.name
	separator, afterPassword := "?", false
	for parameter := range strings.FieldsFuncSeq(parts[3], func(c rune) bool { return c == '&' }) {
		name, _, hasValue := strings.Cut(parameter, "=")
		switch known := slices.Contains(slices.Concat(tableParams, otherParams, ignoredParams), name); {
		case afterPassword && (!known || !hasValue):
			return Location{}, errors.New("the postgres URL has an unknown parameter after the password: in a password, write & as %26")
		case !known:
			return Location{}, fmt.Errorf("a postgres URL has no parameter %q: it takes %s",
				name, strings.Join(slices.Sorted(slices.Values(slices.Concat(tableParams, otherParams))), ", "))
		case !hasValue:
			return Location{}, fmt.Errorf("the parameter %s of the postgres URL needs a value", name)
		case slices.Contains(tableParams, name):
			l.name += separator + parameter
			separator = "&"
		}
		if name != "user" && name != "password" {
			l.place += "&" + parameter
		}
		afterPassword = afterPassword || strings.HasSuffix(name, "password")
	}
	return l, nil
}
