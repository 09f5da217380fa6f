package rules

import (
	"iter"
	"maps"
	"slices"
)

// Access says who may change what. Without roles, every writer may do everything.
type Access struct {
	Roles       map[string]*Role `json:"roles,omitempty"`   // by name
	DefaultRole string           `json:"default,omitempty"` // for a session that names no role
	Locks       []Lock           `json:"locks,omitempty"`
	// Follows has the fields by which one entity follows another, as an arrow follows its shape. Whoever may change
	// the shape may move the arrow.
	Follows []FieldRef `json:"follows,omitempty"`
	// Styles has, by component, the fields that only a user changes, such as a color. Such a move must leave them alone.
	Styles map[string]Style `json:"styles,omitempty"`

	usesAuthors bool // some role has a right to its own entities only
}

// Role is what a session may do to a document.
type Role struct {
	Create bool  `json:"n,omitempty"` // it may create entities
	Change Scope `json:"c,omitempty"` // whose entities it may change
	Delete Scope `json:"d,omitempty"` // whose entities it may delete
	Unlock bool  `json:"u,omitempty"` // locks do not bind it
	// Components, unless it is empty, has the only components that the role may write.
	Components []string `json:"k,omitempty"`
	// OnlyOwn has the components for which the scope [All] means [Own].
	OnlyOwn []string `json:"o,omitempty"`

	suffixes    map[string]bool // how the keys of Components end; nil if the role may write all
	ownSuffixes []string        // how the keys of OnlyOwn end, sorted
}

// Scope says whose entities a role may change or delete. The zero value means none.
type Scope string

// The scopes other than none.
const (
	Own Scope = "own"
	All Scope = "all"
)

// Lock is a field that protects its entity while it is true.
type Lock struct {
	FieldRef
	// Covers is the reference by which other entities come under the lock, as a shape names its layer. It may be nil.
	Covers *FieldRef `json:"covers,omitempty"`
}

// Reader is the role of a session that has none of the file's.
var Reader = new(Role)

// Writer is the role of a session where there are no roles.
var Writer = &Role{Create: true, Change: All, Delete: All, Unlock: true}

// Role returns the role with a name, which is empty for the default.
func (a *Access) Role(name string) *Role {
	if name == "" {
		name = a.DefaultRole
	}
	if role := a.Roles[name]; role != nil {
		return role
	}
	return Reader
}

// IsUnrestricted reports whether a role may do everything.
func (a *Access) IsUnrestricted(r *Role) bool {
	writesAll := r.Create && r.Change == All && r.Delete == All && r.suffixes == nil && len(r.OnlyOwn) == 0
	passesLocks := r.Unlock || len(a.Locks) == 0
	return writesAll && passesLocks
}

// UsesAuthors reports whether the role has a right to its own entities only.
func (r *Role) UsesAuthors() bool { return r.Change == Own || r.Delete == Own || len(r.OnlyOwn) > 0 }

// ChangeOf returns on whose entities the role may change the component with a key.
func (r *Role) ChangeOf(key []byte) Scope { return r.narrow(r.Change, key) }

// DeleteOf returns from whose entities the role may delete the component with a key.
func (r *Role) DeleteOf(key []byte) Scope { return r.narrow(r.Delete, key) }

func (r *Role) narrow(scope Scope, key []byte) Scope {
	if scope == All && slices.Contains(r.ownSuffixes, string(suffixIn(key))) {
		return Own
	}
	return scope
}

// OwnSuffixes returns how the keys of the role's OnlyOwn end. The caller must not modify the result.
func (r *Role) OwnSuffixes() []string { return r.ownSuffixes }

// Writes reports whether the component with a key is among those of the role.
func (r *Role) Writes(key []byte) bool { return r.suffixes == nil || r.suffixes[string(suffixIn(key))] }

// Suffixes yields how the keys of the role's Components end; see [FieldRef].
func (r *Role) Suffixes() iter.Seq[string] { return maps.Keys(r.suffixes) }

// prepare fills in the unexported fields. Without roles, it clears the other access rules too.
func (a *Access) prepare() {
	if len(a.Roles) == 0 {
		*a = Access{}
	}
	for _, r := range a.Roles {
		if r == nil {
			continue
		}
		if r.UsesAuthors() {
			a.usesAuthors = true
		}
		if len(r.Components) > 0 {
			r.suffixes = map[string]bool{}
			for _, name := range r.Components {
				r.suffixes[suffixOf(name)] = true
			}
		}
		var ownSuffixes []string
		for _, name := range r.OnlyOwn {
			ownSuffixes = append(ownSuffixes, suffixOf(name))
		}
		slices.Sort(ownSuffixes)
		r.ownSuffixes = slices.Compact(ownSuffixes)
	}
	for i := range a.Locks {
		a.Locks[i].prepare()
		if a.Locks[i].Covers != nil {
			a.Locks[i].Covers.prepare()
		}
	}
	for i := range a.Follows {
		a.Follows[i].prepare()
	}
}

// namedComponents returns the components that the access rules name, which must belong to the document.
func (a *Access) namedComponents() (names []string) {
	for _, r := range a.Roles {
		names = slices.Concat(names, r.Components, r.OnlyOwn)
	}
	for _, lock := range a.Locks {
		names = append(names, lock.Component)
		if lock.Covers != nil {
			names = append(names, lock.Covers.Component)
		}
	}
	for _, ref := range a.Follows {
		names = append(names, ref.Component)
	}
	return names
}

// forPresence returns all that presence depends on.
func (a *Access) forPresence() Access {
	return Access{Roles: a.Roles, DefaultRole: a.DefaultRole, Locks: a.Locks}
}
