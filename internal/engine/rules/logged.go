package rules

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"sync"

	"github.com/weftsync/weft/internal/wire"
)

// Logged is the rules that need the document. The nodes of a cluster have different files during a
// rollout, so a log entry carries those of the node that made it, and every replay gives the same verdicts.
type Logged struct {
	// Report means that violations are only counted.
	Report      bool   `json:"report,omitempty"`
	MaxEntities int    `json:"max,omitempty"`   // in one room; 0 means no limit
	Trees       []Tree `json:"trees,omitempty"` // the links to parents, which must form no cycle
	// Latest has the latest version of the components with migrations, by how their keys end after the slash.
	// Both are canonical JSON.
	Latest map[string]string `json:"latest,omitempty"`
	// Typed means that there is a schema. It tells the room that rules are in force, even if none needs the document.
	Typed bool `json:"typed,omitempty"`
	Access
	// Authors has the fields that name their entity's author. They hold with and without roles.
	Authors []AuthorField `json:"authors,omitempty"`
	// RoleFields has the fields of presence that name the session's role.
	RoleFields []FieldRef `json:"roleFields,omitempty"`

	text         []byte // the JSON of these rules; nil if they check nothing
	presenceText []byte // the same for those that apply to presence

	older *Logged // see [Logged.WithoutComponentRights]; nil if these rules have none
}

// AuthorField is a field that the room sets to the subject of its entity's author.
type AuthorField struct {
	FieldRef
	MaxLength int `json:"max,omitempty"` // in bytes; 0 if the schema does not give it
}

// ValueFor returns a subject as the field holds it, in JSON.
func (f *AuthorField) ValueFor(subject string) []byte {
	if f.MaxLength > 0 {
		subject = truncate(subject, f.MaxLength)
	}
	return wire.AppendQuoted(nil, subject)
}

// Tree is a field that holds the id of its entity's parent.
type Tree struct {
	Field
	// Position, if set, is a field of the same component with a point that is relative to the parent.
	Position string `json:"p,omitempty"`

	quoted TreeNames
}

// TreeNames is the names of a [Tree] as a patch has them, which is as canonical JSON.
type TreeNames struct {
	Suffix   string // how the keys of the tree's component end, from the slash on
	Parent   []byte // the field that has the parent's id
	Position []byte // the field that has the relative position; empty if the tree has none
}

// Quoted returns the tree's names as a patch has them.
func (t *Tree) Quoted() TreeNames { return t.quoted }

// Concerns reports whether an entry is for the tree's component.
func (t *Tree) Concerns(p *wire.ComponentPatch) bool {
	slash := bytes.IndexByte(p.Key, '/')
	return slash > 0 && string(p.Key[slash:]) == t.quoted.Suffix
}

// prepare fills in the unexported fields.
func (l *Logged) prepare() {
	l.Access.prepare()
	for i := range l.Authors {
		l.Authors[i].prepare()
	}
	l.RoleFields = prepared(l.RoleFields)
	l.Trees = slices.Clone(l.Trees)
	for i := range l.Trees {
		t := &l.Trees[i]
		t.quoted.Suffix = suffixOf(t.Component)
		t.quoted.Parent = []byte(quoted(t.Name))
		if t.Position != "" {
			t.quoted.Position = []byte(quoted(t.Position))
		}
	}
	encode := func(l *Logged) []byte {
		text, _ := json.Marshal(l) // strings and numbers cannot fail
		if string(text) == "{}" || string(text) == `{"report":true}` {
			return nil
		}
		return text
	}
	l.text = encode(l)
	l.presenceText = encode(&Logged{Report: l.Report, MaxEntities: l.MaxEntities, Access: l.forPresence(), RoleFields: l.RoleFields})
	l.prepareOlder()
}

// UsesAuthors reports whether any rule depends on the authors of entities.
func (l *Logged) UsesAuthors() bool { return l.usesAuthors || len(l.Authors) > 0 }

// LoggedOf returns the part of r that needs the document, or nil if there is none. r may be nil.
func LoggedOf(r *Rules) *Logged {
	if s := Current(r); s != nil && s.text != nil {
		return &s.Logged
	}
	return nil
}

// Text returns the rules as a log entry has them: all, or those about presence. It is nil if there are none.
func (l *Logged) Text(onlyPresence bool) []byte {
	switch {
	case l == nil:
		return nil
	case onlyPresence:
		return l.presenceText
	}
	return l.text
}

// parsed has the latest results of ParseLogged, since nearly all entries have the same text.
var parsed struct {
	sync.Mutex
	list []*Logged
}

// ParseLogged reads the result of [Logged.Text]. It does not retain text.
func ParseLogged(text []byte) (*Logged, error) {
	const kept = 8 // results in parsed
	parsed.Lock()
	defer parsed.Unlock()
	for _, l := range parsed.list {
		if string(l.text) == string(text) {
			return l, nil
		}
	}
	l := new(Logged)
	if err := json.Unmarshal(text, l); err != nil {
		return nil, invalidLogged(text, err)
	}
	l.prepare()
	l.text = slices.Clone(text)
	parsed.list = append(parsed.list[max(0, len(parsed.list)+1-kept):], l)
	return l, nil
}

// invalidLogged returns the error for text that the decoder has refused. The decoder's own message may quote the text.
func invalidLogged(text []byte, cause error) error {
	var offset int64
	if syntax, ok := errors.AsType[*json.SyntaxError](cause); ok {
		offset = syntax.Offset
	} else if mismatch, ok := errors.AsType[*json.UnmarshalTypeError](cause); ok {
		offset = mismatch.Offset
	}
	return fmt.Errorf("the logged rules are invalid after %d of their %d bytes (checksum %08x)", offset, len(text), crc32.ChecksumIEEE(text))
}
