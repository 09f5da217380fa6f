package commands

import (
	"fmt"

	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/internal/text/naming"
)

// prefixFlag selects rooms by the beginning of their ids, such as those of one customer.
func prefixFlag(to *string, usage string) *settings.Setting {
	return &settings.Setting{Name: "prefix", FlagOnly: true, Kind: settings.Text(to, "TEXT"), Usage: usage}
}

// checkPrefix refuses a prefix beside named rooms. It also refuses an empty one, with which a script whose variable is unset
// would take the rooms of all customers.
func checkPrefix(prefix *settings.Setting, named []string) error {
	switch {
	case prefix.IsEmpty():
		return prefix.Invalid("is empty, which would take all rooms")
	case prefix.IsSet() && len(named) > 0:
		return prefix.Invalid("cannot be set together with the name of a room")
	}
	return nil
}

// checkCustomer refuses a prefix that could also take another customer's rooms.
func checkCustomer(prefix string) error {
	if err := naming.CheckPrefix(prefix); err != nil {
		return settings.Invalid("prefix", "%w", err)
	}
	return nil
}

// noteUnmatched says that a command has found nothing to do, if it had a prefix. That is no failure, since a customer may have no
// rooms yet. But a mistyped prefix must not look like a finished export.
func (p program) noteUnmatched(verb, prefix string, onServer bool) {
	if prefix == "" {
		return
	}
	hint := "a prefix is no pattern"
	if onServer {
		hint += ", and an API key finds only its own rooms"
	}
	fmt.Fprintf(p.Stderr, "weft: found nothing to %s with the prefix %q: %s\n", verb, prefix, hint)
}
