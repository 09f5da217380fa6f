// Package roomkey names the Redis keys that contain a room's id.
//
// The keys of a partition begin with the same hash tag, which puts them in one slot. Redis reads
// the first pair of braces in a key, so an id cannot change that. But the standard hashing policy
// of Redis Enterprise reads the last pair. There, and only there, ids with braces are escaped.
package roomkey

import (
	"net/url"
	"strings"
)

// The kinds of key that a room has.
const (
	Checkpoint = "r"
	Document   = "d"
	Sessions   = "s"
	Tail       = "t"
)

// Name returns what follows the partition's tag in a key: r:id or, if the id is escaped, R:id with
// percent-encoding. The capital keeps escaped ids apart from ids that look like them.
func Name(kind, id string, escape bool) string {
	if escape && HasBraces(id) {
		return strings.ToUpper(kind) + ":" + url.PathEscape(id)
	}
	return kind + ":" + id
}

// HasBraces reports whether the keys of a room depend on escaping.
func HasBraces(id string) bool { return strings.ContainsAny(id, "{}") }

// ID returns the room in a result of [Name], or false if name is not of that kind.
func ID(kind, name string) (id string, ok bool) {
	if escaped, ok := strings.CutPrefix(name, strings.ToUpper(kind)+":"); ok {
		id, err := url.PathUnescape(escaped)
		return id, err == nil
	}
	return strings.CutPrefix(name, kind+":")
}
