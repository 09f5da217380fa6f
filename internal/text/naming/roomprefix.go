package naming

import (
	"errors"
	"unicode"
	"unicode/utf8"
)

// This file says which prefixes of room ids select exactly one customer. Whatever hands out, bills or removes
// a customer's rooms needs such a prefix. Lists and searches take any.

// ErrOpenEnded completes the sentence "the prefix …".
var ErrOpenEnded = errors.New("must not end in a letter or digit, since c1 would take c12 too: end it with your separator, as in c1/")

// CheckPrefix returns [ErrOpenEnded] if prefix could be the beginning of a longer name. It accepts the empty prefix.
func CheckPrefix(prefix string) error {
	last, _ := utf8.DecodeLastRuneInString(prefix)
	if unicode.In(last, unicode.Letter, unicode.Number, unicode.Mark) {
		return ErrOpenEnded
	}
	return nil
}
