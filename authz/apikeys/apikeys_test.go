package apikeys

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/room/roomhttp"
)

func hash(key string) string {
	sum := sha256.Sum256([]byte(key))
	return hex.EncodeToString(sum[:])
}

func request(headers ...string) *http.Request {
	r := &http.Request{Header: http.Header{}}
	for _, h := range headers {
		r.Header.Add("Authorization", h)
	}
	return r
}

func TestKeyLookup(t *testing.T) {
	tomorrow := time.Now().Add(24 * time.Hour).UTC()
	k := new(Keys)
	if _, err := k.Authenticate(request("Bearer a")); !errors.Is(err, ErrUnknown) {
		t.Errorf("without keys: %v", err)
	}
	if err := k.Set([]byte(`
- {id: a, sha256: ` + hash("a") + `, scopes: &both [rooms:read, rooms:write]}
- {id: 7, sha256: "` + strings.ToUpper(hash("b")) + `", scopes: [sessions], rooms: ["team-*", demo/*], expires: "` + tomorrow.Format(time.RFC3339) + `"}
- {id: c, sha256: ` + hash("c") + `, scopes: *both, expires: ` + tomorrow.Format(time.DateOnly) + `}
- {id: d, sha256: ` + hash("d") + `, scopes: [admin], rooms: [], expires: 2020-01-01}
`)); err != nil {
		t.Fatal(err)
	}
	for header, want := range map[string]any{
		"Bearer a": "a", "bearer  a ": "a", "Bearer b": "7", "Bearer c": "c",
		"Bearer d": ErrExpired, "Bearer x": ErrUnknown, "Bearer " + hash("a"): ErrUnknown, "Bearer A": ErrUnknown,
		"": ErrMissing, "Bearer": ErrMissing, "Bearer ": ErrMissing, "Basic a": ErrMissing, "a": ErrMissing,
	} {
		key, err := k.Authenticate(request(header))
		if id, ok := want.(string); ok && (err != nil || key.ID() != id) || !ok && !errors.Is(err, want.(error)) {
			t.Errorf("%q: %v, %v, want %v", header, key, err, want)
		}
	}
	for secret, want := range map[string]string{"a": `[""]`, "b": `["team-" "demo/"]`} {
		caller, err := k.Authenticate(request("Bearer " + secret))
		if narrow, ok := caller.(roomhttp.Narrow); err != nil || !ok || fmt.Sprintf("%q", narrow.RoomPrefixes()) != want {
			t.Errorf("%s may access rooms outside the prefix %s: %v", secret, want, err)
		}
	}
	if _, err := k.Authenticate(request()); !errors.Is(err, ErrMissing) {
		t.Errorf("without a header: %v", err)
	}
	for _, c := range []struct {
		key, scope, room string
		may              bool
	}{
		{"a", "rooms:read", "any/room", true}, {"a", "rooms:write", "", true}, {"a", "sessions", "any", false},
		{"b", "sessions", "team-1", true}, {"b", "sessions", "", true}, {"b", "sessions", "demo/x", true},
		{"b", "sessions", "team-1/x", false}, {"b", "sessions", "demo", false}, {"b", "rooms:read", "team-1", false}, {"b", "", "", false},
	} {
		key, err := k.Authenticate(request("Bearer " + c.key))
		if err != nil || key.May(c.scope, c.room) != c.may {
			t.Errorf("%v, %v", c, err)
		}
	}
}

func TestBrokenFiles(t *testing.T) {
	good := "- id: a\n  sha256: " + hash("a") + "\n  scopes: [admin]\n"
	k := new(Keys)
	if err := k.Set([]byte(good)); err != nil {
		t.Fatal(err)
	}
	for file, want := range map[string]string{
		"": "is empty", "# nothing\n": "is empty", "a: b": "line 1: this is not a YAML list", "hello": "line 1",
		good + "  - [": "is not YAML: line 4", good + "---\n" + good: "more than one",
		good + "- id: b\n": "line 4: key 2 (b): it has no sha256", good + "- b\n": "line 4: key 2: it is not a mapping",
		good + "- id: b\n  sha256: 12\n":                      "line 5: key 2 (b): sha256 is not 64",
		good + "  room: [x]\n":                                `line 4: key 1 (a): unknown field "room"`,
		good + "  rooms: ['[x']\n":                            `line 4: key 1 (a): "[x" is not a pattern`,
		good + "  rooms: x\n":                                 "rooms is not a list",
		good + "  rooms:\n":                                   "rooms is not a list",
		good + "  expires: soon\n":                            "line 4: key 1 (a): expires is not a date",
		good + "  expires:\n":                                 "expires is not a date",
		good + "  id: b\n":                                    "id appears twice",
		good + good:                                           "line 4: key 2 (a): another key has this id",
		good + strings.Replace(good, "id: a", "id: b", 1):     "a has the same sha256",
		strings.Replace(good, "[admin]", "[rooms]", 1):        `unknown scope "rooms"`,
		strings.Replace(good, "[admin]", "[]", 1):             "scopes must be a non-empty list",
		strings.Replace(good, "id: a", "id: {}", 1):           "line 1: key 1: id is not a string",
		"- &a [*a]":                                           "line 1",
		strings.Replace(good, hash("a"), "a-secret-key", 1):   "sha256 is not 64",
		strings.Replace(good, "sha256: ", "sha256: [x, ", 1):  "line",
		strings.Replace(good, "  scopes", "\tscopes", 1):      "line",
		strings.Replace(good, "- id: a", "- id: a\n  id2", 1): "line",
	} {
		err := k.Set([]byte(file))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "a-secret-key") {
			t.Errorf("%q\n%v, want %q", file, err, want)
		}
	}
	if _, err := k.Authenticate(request("Bearer a")); err != nil {
		t.Errorf("a broken file has replaced the keys: %v", err)
	}
	if err := k.Set([]byte("[]")); err != nil {
		t.Error(err)
	}
	if _, err := k.Authenticate(request("Bearer a")); !errors.Is(err, ErrUnknown) {
		t.Errorf("a key that was removed: %v", err)
	}
}

func TestNew(t *testing.T) {
	secret, sum := New()
	if other, _ := New(); sum != hash(secret) || other == secret || len(secret) < 40 {
		t.Errorf("%s with %s, then %s", secret, sum, other)
	}
}
