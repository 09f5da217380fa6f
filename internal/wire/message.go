package wire

// Kind is the type of a client message.
type Kind uint8

const (
	// Ignored is anything that the protocol ignores: text that is not JSON, JSON that is not an
	// object, or an unknown type.
	Ignored Kind = iota
	Patch
	Reconnect
	AuthRefresh
)

// Message is one client message. Its byte slices alias the parsed text, so it is valid only until
// that text is modified or its Parser parses the next message.
type Message struct {
	Kind Kind
	// ID is a patch's messageId as JSON, nil if it has none.
	ID []byte
	// LastTimestamp and ProtocolVersion belong to a reconnect. They are NaN if absent.
	LastTimestamp   float64
	ProtocolVersion float64
	// Token belongs to an auth-refresh and is empty if absent. It must not be logged.
	Token string
	// Document and Presence are the lists of a patch or a reconnect.
	Document List
	Presence List
	// Correct lists components whose current state must be sent back to the sender, as patches whose
	// values are ignored. Weft adds it when it removes something from a message, and ignores it
	// in a message from a session.
	Correct List
	// CorrectAll asks for the whole document after a patch, because Correct would be too long.
	CorrectAll bool
	// Module means that a reconnect comes from the browser module.
	Module bool
	// Refused says why something was removed from a message of that module, as JSON. Like Correct, only Weft adds it.
	Refused []byte
	// Expect has the values on which an edit of that module builds, as one patch. Its Raw is that patch, and no list.
	Expect List
	// After is the messageId of the edit that must precede such an edit, as JSON, or nil.
	After []byte
	// First is the lowest number under which an earlier form of such an edit may have been sent. It is 0 if absent.
	First int64
}

// IsConditional reports whether the message is a patch with conditions.
func (m *Message) IsConditional() bool {
	return m.Kind == Patch && (m.Expect.Raw != nil || m.After != nil || m.First > 0)
}

// HasPatches reports whether the message changes anything.
func (m *Message) HasPatches() bool {
	return len(m.Document.Patches) > 0 || len(m.Presence.Patches) > 0
}

// IsEdit reports whether the message is a document patch. Presence is not measured, because it is
// frequent and may be delayed.
func (m *Message) IsEdit() bool { return m.Kind == Patch && len(m.Document.Patches) > 0 }

// List is a list of patches.
type List struct {
	// Raw is the list as received, or nil if the message has none.
	Raw []byte
	// Patches is the parsed list.
	Patches []ComponentPatches
	// Deltas is how many of the fields are buffer deltas.
	Deltas int
}

// RawOrNil returns the list as received, or nil if it has no patches.
func (l *List) RawOrNil() []byte {
	if len(l.Patches) == 0 {
		return nil
	}
	return l.Raw
}

// ComponentPatches is one patch, with one entry per component key.
type ComponentPatches []ComponentPatch

// Existence is the meaning of a component patch's _exists field.
type Existence uint8

const (
	Updates Existence = iota // absent, or neither true nor false
	Creates                  // true
	Deletes                  // false
)

// ComponentPatch is the part of a patch that applies to one component.
type ComponentPatch struct {
	// Key is the canonical JSON string (see [Canonical]), quotes included.
	Key    []byte
	Exists Existence
	// Fields holds each field once, including _exists.
	Fields []Field
}

// Field is a field's new value.
type Field struct {
	// Name is the canonical JSON string, quotes included.
	Name []byte
	// Value is the value as received.
	Value []byte
	// Delta is the parsed form of Value if that is a buffer delta, and otherwise nil.
	Delta *Delta
}

// Delta describes how to derive a new array from the old one: truncate or zero-fill it to Len, then
// write each run.
type Delta struct {
	Len  int
	Runs []Run
}

// Run overwrites elements starting at Offset. Elements outside the array are skipped.
type Run struct {
	Offset int64
	Values [][]byte // raw JSON values
}

// Violation is the error for a malformed message: a value has the wrong type or exceeds a limit.
type Violation struct {
	// Member is the offending member of the message, with the patch index if it is a list:
	// "documentPatches[0]". It holds no document content, so it may be logged.
	Member string
	// Place is the full path within the message, which may quote keys and
	// names of the document.
	Place string
	// Problem says what is wrong there.
	Problem string
}

func (v *Violation) Error() string { return v.Place + " " + v.Problem }

// Close returns the close that reports v to the client.
func (v *Violation) Close() Close { return PolicyViolation(v.Error()) }
