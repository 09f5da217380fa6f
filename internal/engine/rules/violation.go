package rules

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/weftsync/weft/internal/wire"
)

// The names of the rules, as metrics, events and answers give them.
const (
	Type        = "type"
	Length      = "length"
	Range       = "range"
	Enum        = "enum"
	Version     = "version"
	Unknown     = "unknown"
	Place       = "place" // presence in a document or the reverse, or a singleton's key for another component or the reverse
	HTML        = "html"
	URL         = "url"
	Cycle       = "tree"
	MaxEntities = "maxEntities"
	OldestBuild = "oldestBuild"
	ByRole      = "role"
	ByLock      = "lock"
	Identity    = "identity"
	ByAuthor    = "author"
)

// Names lists the rules.
var Names = [...]string{Type, Length, Range, Enum, Version, Unknown, Place, HTML, URL, Cycle, MaxEntities, OldestBuild, ByRole, ByLock, Identity, ByAuthor}

// Violation is one place where a rule is broken. It never has the value.
type Violation struct {
	Key   string `json:"key"`             // of the component
	Field string `json:"field,omitempty"` // empty if the whole component is wrong
	Rule  string `json:"rule"`            // one of Names
	// Problem completes the sentence "the field …" or "the component …".
	Problem string `json:"problem"`
	// Example is a value that would be right, if there is one.
	Example json.RawMessage `json:"example,omitempty"`

	// These fields are for [Repair] and [Set.LeaveOut]. Only this package's checks set them.
	entry       *wire.ComponentPatch
	fieldIndex  int // in entry.Fields, unless the whole component is wrong
	remedy      remedy
	replacement []byte // the value for replaceValue
}

// remedy says how a repair removes a violation.
type remedy uint8

const (
	removeField remedy = iota
	replaceValue
	removeComponent
)

// maxQuotedBytes is how much of a key or a name is decoded for a violation. Either may be as long as the message.
const maxQuotedBytes = 260

func shortened(text []byte) string { return string(text[:min(len(text), maxQuotedBytes)]) }

// componentViolation returns a violation by a whole entry. A repair removes the component.
func componentViolation(p *wire.ComponentPatch, rule, problem string) Violation {
	v := NewViolation(shortened(p.Key), "", rule, problem)
	v.entry = p
	v.remedy = removeComponent
	return v
}

// fieldViolation returns a violation by one field of an entry. A repair removes the field.
func fieldViolation(p *wire.ComponentPatch, fieldIndex int, rule, problem string) Violation {
	v := NewViolation(shortened(p.Key), shortened(p.Fields[fieldIndex].Name), rule, problem)
	v.entry = p
	v.fieldIndex = fieldIndex
	v.remedy = removeField
	return v
}

// withReplacement returns v with a value that is both its example and its repair.
func (v Violation) withReplacement(value []byte) Violation {
	v.Example = value
	v.remedy = replaceValue
	v.replacement = value
	return v
}

// NewViolation returns a violation for a key and a field that are canonical JSON strings. field may be empty.
func NewViolation(key, field, rule, problem string) Violation {
	return Violation{Key: unquoted(key), Field: unquoted(field), Rule: rule, Problem: problem}
}

// unquoted returns a key or a name for people to read. A long one is cut.
func unquoted(text string) (plain string) {
	const limit = 256
	if text == "" {
		return ""
	}
	if len(text) <= limit && json.Unmarshal([]byte(text), &plain) == nil {
		return plain
	}
	return strings.ToValidUTF8(text[1:min(limit, len(text))], "") + "…"
}

func (v *Violation) String() string {
	text := fmt.Sprintf("%q", v.Key)
	if v.Field != "" {
		text = fmt.Sprintf("the field %q of %s", v.Field, text)
	}
	text += " " + v.Problem + " (rule " + v.Rule + ")"
	switch {
	case v.Example != nil && v.Rule == Cycle:
		text += "; null means no parent"
	case v.Example != nil:
		text += ", as in " + string(v.Example)
	}
	return text
}

// MaxListed is how many violations a [List] names.
const MaxListed = 1000

// List is the violations that a write has, or had before it was repaired.
type List struct {
	Items []Violation `json:"items,omitempty"`
	More  int         `json:"more,omitempty"` // how many others there are
}

// Add adds the violations that fit, and counts the others. more is how many the caller has left out already.
func (l *List) Add(found []Violation, more int) {
	n := min(len(found), MaxListed-len(l.Items))
	l.Items = append(l.Items, found[:n]...)
	l.More = l.More + more + len(found) - n
}

// MaxRefusals is how many violations the ack of an edit names.
const MaxRefusals = 100

// EncodeRefusals returns violations as an ack lists them, or nil if there are none.
func EncodeRefusals(found []Violation) []byte {
	if len(found) == 0 {
		return nil
	}
	found = slices.Clone(found[:min(len(found), MaxRefusals)])
	for i := range found {
		found[i].Example = nil
	}
	text, _ := json.Marshal(found) // strings cannot fail
	return text
}

// ErrBroken is wrapped by every [*Error].
var ErrBroken = errors.New("the change breaks the rules")

// Error means that nothing was written. It has at least one violation.
type Error struct{ List }

func (e *Error) Unwrap() error { return ErrBroken }

func (e *Error) Error() string {
	text := ErrBroken.Error() + ": " + e.Items[0].String()
	if others := len(e.Items) - 1 + e.More; others > 0 {
		text += fmt.Sprintf(", and %d more", others)
	}
	return text
}
