package rules

import (
	"bytes"
	"encoding/json"
	"slices"
	"sync"

	"github.com/weftsync/weft/room/protocol"
)

// Logged is the rules that need the document. The nodes of a cluster have different files during a
// rollout, so a log entry carries those of the node that made it, and every replay gives the same verdicts.
type Logged struct {
	// Report means that violations are only counted.
	Report      bool   `json:"report,omitempty"`
	MaxEntities int    `json:"max,omitempty"` // 0 means no limit
	Trees       []Tree `json:"trees,omitempty"`
	// Latest has the latest version of the components with migrations, by how their keys end after the slash.
	// Both are canonical JSON.
	Latest map[string]string `json:"latest,omitempty"`
	// Typed means that there is a schema. It tells the room that rules are in force, even if none needs the document.
	Typed bool `json:"typed,omitempty"`
	Access

	text, presenceText []byte
}

// Tree is a field that holds the id of its entity's parent.
type Tree struct {
	Field
	// Position, if set, is a field of the same component with a point that is relative to the parent.
	Position string `json:"p,omitempty"`

	suffix          string
	field, position []byte
}

// Quoted returns how the keys of the tree's component end, from the slash on, and the names of its fields,
// all as canonical JSON. position is nil if there is none.
func (t *Tree) Quoted() (suffix string, field, position []byte) { return t.suffix, t.field, t.position }

// Concerns reports whether an entry is for the tree's component.
func (t *Tree) Concerns(p *protocol.ComponentPatch) bool {
	slash := bytes.IndexByte(p.Key, '/')
	return slash > 0 && string(p.Key[slash:]) == t.suffix
}

func (l *Logged) prepare() {
	l.Access.prepare()
	l.Trees = slices.Clone(l.Trees)
	for i := range l.Trees {
		t := &l.Trees[i]
		if t.suffix, t.field = suffixOf(t.Component), []byte(quoted(t.Name)); t.Position != "" {
			t.position = []byte(quoted(t.Position))
		}
	}
	encode := func(l *Logged) []byte {
		text, _ := json.Marshal(l) // strings and numbers cannot fail
		if string(text) == "{}" || string(text) == `{"report":true}` {
			return nil
		}
		return text
	}
	l.text, l.presenceText = encode(l), encode(&Logged{Report: l.Report, MaxEntities: l.MaxEntities, Access: l.forPresence()})
}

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
	const kept = 8
	parsed.Lock()
	defer parsed.Unlock()
	for _, l := range parsed.list {
		if string(l.text) == string(text) {
			return l, nil
		}
	}
	l := new(Logged)
	if err := json.Unmarshal(text, l); err != nil {
		return nil, err
	}
	l.prepare()
	l.text = slices.Clone(text)
	parsed.list = append(parsed.list[max(0, len(parsed.list)+1-kept):], l)
	return l, nil
}
