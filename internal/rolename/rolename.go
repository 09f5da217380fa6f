// Package rolename says what the name of a role may be.
package rolename

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Invalid is the role of a session that was given something other than a name. [Check] refuses it,
// so no rules have it, and under roles such a session only reads.
const Invalid = "(invalid)"

var errName = errors.New("must be text of at most 128 bytes, without control characters, and not " + Invalid)

// Check returns an error that completes the sentence "the role …" if no role can have this name.
// The empty name stands for the default role.
func Check(name string) error {
	if len(name) > 128 || name == Invalid || !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl) {
		return errName
	}
	return nil
}

// Of returns name, or [Invalid] if no role can have it.
func Of(name string) string {
	if Check(name) != nil {
		return Invalid
	}
	return name
}

// InJSON returns the role that a JSON value names, or the roles if it is a list of names. No value, null, "" and [] name
// the default role. Other applications use a claim called role too, so no value is an error.
func InJSON(value []byte) (name string, list []string) {
	if len(value) == 0 || json.Unmarshal(value, &name) == nil {
		return Of(name), nil
	}
	if json.Unmarshal(value, &list) != nil {
		return Invalid, nil
	}
	return "", list
}

// Choose returns the first of the defined roles that a list has. If it has none of them, the result is a role
// that is not defined. The list must not be empty.
func Choose(list, defined []string) string {
	for _, name := range defined {
		if slices.Contains(list, name) {
			return name
		}
	}
	return Of(cmp.Or(list[0], Invalid))
}
