// Package badconfig builds errors about fields of cluster.Config for the packages that use those
// fields.
package badconfig

import (
	"fmt"

	"github.com/weftsync/weft/room"
)

// Field returns an error about a field. The problem follows the field's name, as in "is negative".
func Field(field, problem string, args ...any) *room.ConfigError {
	return &room.ConfigError{Field: "cluster.Config." + field, Problem: fmt.Errorf(problem, args...)}
}

// ForNow is like Field, for a value that may work later.
func ForNow(field, problem string, args ...any) *room.ConfigError {
	err := Field(field, problem, args...)
	err.Temporary = true
	return err
}
