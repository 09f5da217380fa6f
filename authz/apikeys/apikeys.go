// Package apikeys controls access to Weft's HTTP API with API keys, which are listed in a file:
//
//	# one entry per key
//	- id: ci # names the caller in the log
//	  sha256: 9f86d081884c7d65… # of the key, in hexadecimal
//	  scopes: [rooms:read, rooms:write]
//	  rooms: ["team-*", "demo"] # path.Match globs; default: every room
//	  expires: 2027-01-31 # default: never
//
// A request presents its key as `Authorization: Bearer KEY`. Only hashes are stored, so a key must
// be long and random, like those from [New]. The hash of such a key reveals nothing and needs no
// salt or stretching.
package apikeys

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/room/roomhttp"
)

// Scopes lists the scopes a key may have.
var Scopes = roomhttp.Scopes

// Authentication errors.
var (
	ErrMissing = errors.New("an API key is needed: send the header Authorization: Bearer KEY")
	ErrUnknown = errors.New("unknown API key")
	ErrExpired = errors.New("this API key has expired: ask for another")
)

// Keys is the current set of API keys, for use as the Access of a [roomhttp.Config]. The zero value
// is an empty set. It is safe for concurrent use.
type Keys struct {
	list atomic.Pointer[[]key]
}

// key is the stored form of an API key.
type key struct {
	id      string
	hash    [sha256.Size]byte
	scopes  []string
	all     bool // valid for every room
	rooms   []string
	expires time.Time // zero: never
}

// Set replaces the keys with those listed in file. On error the keys are unchanged; the error text
// completes the sentence "the file …" and names the line.
func (k *Keys) Set(file []byte) error {
	list, err := parse(file)
	if err == nil {
		k.list.Store(&list)
	}
	return err
}

var _ roomhttp.Access = (*Keys)(nil)

// Authenticate identifies the caller by the request's key. The errors are [ErrMissing],
// [ErrUnknown] and [ErrExpired].
func (k *Keys) Authenticate(r *http.Request) (roomhttp.Caller, error) {
	scheme, secret, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if secret = strings.TrimSpace(secret); secret == "" || !strings.EqualFold(scheme, "Bearer") {
		return nil, ErrMissing
	}
	hash := sha256.Sum256([]byte(secret))
	var found *key
	if list := k.list.Load(); list != nil {
		for i := range *list { // no early exit, so timing does not reveal which key matched
			if subtle.ConstantTimeCompare(hash[:], (*list)[i].hash[:]) == 1 {
				found = &(*list)[i]
			}
		}
	}
	switch {
	case found == nil:
		return nil, ErrUnknown
	case !found.expires.IsZero() && !time.Now().Before(found.expires):
		return nil, ErrExpired
	}
	return found, nil
}

// ID is the key's id.
func (k *key) ID() string { return k.id }

// May reports whether the key has a scope for a room. If room is empty, only the scope is checked.
func (k *key) May(scope, room string) bool {
	return slices.Contains(k.scopes, scope) && (room == "" || k.all || slices.ContainsFunc(k.rooms, func(glob string) bool {
		ok, _ := path.Match(glob, room) // the glob was validated when parsed
		return ok
	}))
}

// RoomPatterns returns the key's rooms as the file has them, or nil if it is valid for every room.
func (k *key) RoomPatterns() []string {
	if k.all {
		return nil
	}
	return append([]string{}, k.rooms...)
}

// RoomPrefixes implements [roomhttp.Narrow].
func (k *key) RoomPrefixes() (list []string) {
	if k.all {
		return []string{""}
	}
	for _, glob := range k.rooms {
		if end := strings.IndexAny(glob, `*?[\\`); end >= 0 {
			glob = glob[:end]
		}
		list = append(list, glob)
	}
	return list
}

// New generates a key and returns it with its hash, formatted for the key file.
func New() (secret, hash string) {
	secret = "weft_" + strings.ToLower(rand.Text()+rand.Text())
	sum := sha256.Sum256([]byte(secret))
	return secret, hex.EncodeToString(sum[:])
}
