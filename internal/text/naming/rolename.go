package naming

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// This file says what the name of a role may be.

// InvalidRole is the role of a session that was given something other than a name. [CheckRole] refuses it,
// so no rules have it, and under roles such a session only reads.
const InvalidRole = "(invalid)"

var errName = errors.New("must be text of at most 128 bytes, without control characters, and not " + InvalidRole)

// CheckRole returns an error that completes the sentence "the role …" if no role can have this name.
// The empty name stands for the default role.
func CheckRole(name string) error {
	if len(name) > 128 || name == InvalidRole || !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl) {
		return errName
	}
	return nil
}

// RoleOf returns name, or [InvalidRole] if no role can have it.
func RoleOf(name string) string {
	if CheckRole(name) != nil {
		return InvalidRole
	}
	return name
}

// RoleInJSON returns the role that a JSON value names, or the roles if it is a list of names. No value, null, "" and [] name
// the default role. Other applications use a claim called role too, so no value is an error.
func RoleInJSON(value []byte) (name string, list []string) {
	if len(value) == 0 || json.Unmarshal(value, &name) == nil {
		return RoleOf(name), nil
	}
	if json.Unmarshal(value, &list) != nil {
		return InvalidRole, nil
	}
	return "", list
}

// ChooseRole returns the first of the defined roles that a list has. If it has none of them, the result is a role
// that is not defined. The list must not be empty.
func ChooseRole(list, defined []string) string {
	for _, name := range defined {
		if slices.Contains(list, name) {
			return name
		}
	}
	return RoleOf(cmp.Or(list[0], InvalidRole))
}
