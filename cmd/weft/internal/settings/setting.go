// Package settings defines and reads weft's settings.
//
// Each command has a [Table] whose rows describe its settings: name, kind, default and when the
// setting applies. [Table.Read] fills in the variables the rows point to. Flags override
// environment variables, which override the YAML file. [Server], in server.go, has the table of
// `weft serve`; add a row there for a new setting. A value is validated by its kind (kinds.go) and
// by the package whose Config receives it (see [room.ConfigError]). [Server.Read] reports conflicts
// between settings.
package settings

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/internal/text/usertext"
	"github.com/weftsync/weft/room"
)

// A Setting is one thing that a user can set: a flag, and unless it is FlagOnly
// an environment variable and a key of the YAML file too. Whatever the source,
// its value arrives as text.
type Setting struct {
	Name    string // of the flag and the YAML key
	Kind    Kind   // parses and stores the value
	Default string // as a user would write it
	Usage   string
	Field   string // the target field, as named in a [room.ConfigError]
	Only    Mode   // when it has an effect

	FlagOnly bool
	Secret   bool // its value is never shown, not even when it is wrong
	CanEmpty bool // an empty environment variable is a value, not "not set"

	text string // its value
	from string // source of the value; empty for the default

	warnings []string // about the value, or the file that it names
}

// Mode says when a setting applies.
type Mode int

// The modes. Settings for an inactive mode are rejected.
const (
	Always    Mode = iota
	OneNode        // without Redis
	InCluster      // with Redis
	ByJWT          // with JWT authorization
	ByWebhook      // with webhook authorization
	WithArchive
	InClusterWithArchive
	InClusterOrWithArchive
)

// Env is the name of the setting's environment variable.
func (s *Setting) Env() string { return envName(s.Name) }

// From returns the source of the value, or "" for the default.
func (s *Setting) From() string { return s.from }

// IsSet reports whether the setting was set explicitly.
func (s *Setting) IsSet() bool { return s.from != "" }

// IsEmpty reports whether the setting was set explicitly, to the empty text.
func (s *Setting) IsEmpty() bool { return s.IsSet() && s.text == "" }

const envPrefix = "WEFT_"

func envName(name string) string {
	return envPrefix + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
}

// setValue sets the value and records its source.
func (s *Setting) setValue(text, source string) error {
	s.text, s.from = text, source
	err := s.Kind.set(text)
	if s.Secret && usertext.IsPlaceholder(text) {
		err = fmt.Errorf("%s: %s", unexpanded, s.placesForSecret())
	}
	if err != nil {
		return s.refuse(err)
	}
	s.warnings = s.strayCharacters()
	return nil
}

// placesForSecret says how to give a secret without writing it into the settings.
func (s *Setting) placesForSecret() string {
	if s.FlagOnly {
		return "give the value itself"
	}
	advice := "set the variable " + s.Env() + " to the value itself"
	if slices.Contains(lineFiles, s.Name+"-file") {
		advice += ", or name a file that holds it with " + s.Name + "-file"
	}
	return advice
}

// refuse returns an error that rejects the value. why completes the sentence "the value …".
func (s *Setting) refuse(why error) error {
	shown := strconv.Quote(s.text)
	switch {
	case s.Secret, strings.Contains(s.text, "://") && (strings.Contains(s.text, "@") || strings.Contains(s.text, "password=")):
		shown = "the value"
	case len(s.text) > maxShown:
		shown = strconv.Quote(shorttext.Truncate(s.text, maxShown)) // includes the ellipsis
	}
	return s.Invalid("%s %w", shown, why)
}

// Invalid returns an error about the setting that names the source of its value.
func (s *Setting) Invalid(format string, args ...any) error {
	if s.from != "" {
		format += " (from " + strings.ReplaceAll(s.from, "%", "%%") + ")"
	}
	return Invalid(s.Name, format, args...)
}

// maxShown is how much of a wrong value is shown, in bytes.
const maxShown = 300

// ErrInvalid is wrapped by every error about the user's settings.
var ErrInvalid = errors.New("invalid setting")

type invalidError struct{ error }

func (invalidError) Is(target error) bool { return target == ErrInvalid }
func (e invalidError) Unwrap() error      { return e.error }

// Invalid returns an error about the named setting.
func Invalid(name, format string, args ...any) error {
	return invalidError{fmt.Errorf(name+": "+format, args...)}
}

// UsageError returns a usage error with no setting name as a prefix.
func UsageError(format string, args ...any) error {
	return invalidError{fmt.Errorf(format, args...)}
}

// A Table lists settings, grouped under headings.
type Table []Group

// A Group is a part of a table.
type Group struct {
	Heading  string
	Settings []*Setting
}

// All lists the settings of all groups.
func (t Table) All() []*Setting {
	var all []*Setting
	for _, g := range t {
		all = append(all, g.Settings...)
	}
	return all
}

// find returns the named setting, or nil.
func (t Table) find(name string) *Setting {
	for _, g := range t {
		for _, s := range g.Settings {
			if s.Name == name {
				return s
			}
		}
	}
	return nil
}

// Translate converts a package's error about a Config field to an error about the corresponding
// setting. The result wraps [ErrInvalid] unless the problem is temporary. Other errors are returned
// unchanged.
func (t Table) Translate(err error) error {
	bad, ok := errors.AsType[*room.ConfigError](err)
	if !ok {
		return err
	}
	var behind *Setting
	for _, s := range t.All() {
		if s.Field == bad.Field && (behind == nil || s.IsSet()) {
			behind = s
		}
	}
	if behind == nil {
		return err
	}
	if !behind.IsSet() && behind.text == "" {
		err = behind.Invalid("%w", bad.Problem)
	} else {
		err = behind.refuse(bad.Problem)
	}
	if bad.Temporary {
		return errors.New(err.Error()) // the same value may work later
	}
	return err
}
