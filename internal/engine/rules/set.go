package rules

import (
	"slices"
	"strings"
)

// Set is a Config that is ready for use. It never changes.
type Set struct {
	Config
	// Ends are the fields that attach an arrow to a shape. They equal [Access.Follows], but are also set without roles,
	// because a revert needs them.
	Ends []FieldRef

	// rerouting has the fields whose change makes the editor compute an arrow's path again: its links, and a shape's parent,
	// rotation and anchors. A field is a key's suffix plus its quoted name, such as /block""rotateZ".
	rerouting  map[string]bool
	tied       map[[2]string][2]string // the other field of a tie; each is how its key ends, and its name
	components map[string]*component   // by how a key ends after its slash, such as `note"`
}

// component is all that the rules say about the components of one name.
type component struct {
	Component
	inSchema     bool              // otherwise Component is empty, and only another rule names it
	documentOnly bool              // a rule about entities names it, so it must not be presence
	presenceOnly bool              // it has a field of [Config.Identity], so it must not be stored
	fields       map[string]*field // by quoted name
}

// field is all that the rules say about one field of a component.
type field struct {
	def  *Def // nil if the schema lacks it
	html bool // a page shows it as HTML, so it is cleaned
	url  bool // a page opens or loads it
	// manual means that only a user changes the field. The editor leaves it alone when it moves an arrow with its shape.
	manual bool
	// manualLast means the same for the last element of a list. The editor may recompute the others.
	manualLast bool
}

// New returns rules that are in force until they are replaced.
func New(c Config) *Rules {
	s := &Set{Config: c, Ends: prepared(c.Follows), rerouting: map[string]bool{}, components: map[string]*component{}}
	s.indexSchema()
	s.Styles = c.styles()
	s.indexAuthorsAndRoles()
	s.prepare()
	s.indexFields()
	s.indexRerouting()
	s.indexTies()
	s.indexPlaces()
	r := new(Rules)
	r.set.Store(s)
	return r
}

func (s *Set) indexSchema() {
	s.Typed = len(s.Schema) > 0
	s.Latest = map[string]string{}
	for name, described := range s.Schema {
		if n := len(described.Versions); n > 0 {
			s.Latest[quoted(name)[1:]] = quoted(described.Versions[n-1])
		}
		c := s.ensureComponent(name)
		c.Component = described
		c.inSchema = true
		for fieldName, def := range described.Fields {
			s.ensureField(Field{name, fieldName}).def = &def
		}
	}
}

// indexAuthorsAndRoles gives the logged rules what the room needs to set the fields that name an author or a role.
func (s *Set) indexAuthorsAndRoles() {
	for i, f := range s.Authors {
		if def, described := s.Schema[f.Component].Fields[f.Name]; described {
			s.Authors[i].MaxLength = def.maxLen()
		}
	}
	for _, c := range s.Identity {
		if c.Claim == RoleClaim {
			s.RoleFields = append(s.RoleFields, c.FieldRef)
		}
	}
}

// indexFields notes in each field which of the config's lists have it.
func (s *Set) indexFields() {
	for _, f := range s.HTML {
		s.ensureField(f).html = true
	}
	for _, f := range s.URLs {
		s.ensureField(f).url = true
	}
	for _, f := range s.ManualLast {
		s.ensureField(f).manualLast = true
	}
	for _, f := range s.Manual {
		s.ensureField(f).manual = true
	}
}

// TiedTo returns the key and the name of the field that is tied to another; see [Config.Ties]. All are canonical JSON.
func (s *Set) TiedTo(key, name string) (otherKey, otherName string, ok bool) {
	slash := strings.IndexByte(key, '/')
	if slash < 0 {
		return "", "", false
	}
	other, ok := s.tied[[2]string{key[slash:], name}]
	if !ok {
		return "", "", false
	}
	return key[:slash] + other[0], other[1], true
}

func (s *Set) indexTies() {
	s.tied = map[[2]string][2]string{}
	namesOf := func(f Field) [2]string { return [2]string{suffixOf(f.Component), quoted(f.Name)} }
	for _, tie := range s.Ties {
		s.tied[namesOf(tie[0])] = namesOf(tie[1])
		s.tied[namesOf(tie[1])] = namesOf(tie[0])
	}
}

func (s *Set) indexRerouting() {
	for _, f := range slices.Concat(s.Rotations, s.Anchors) {
		s.rerouting[suffixOf(f.Component)+quoted(f.Name)] = true
	}
	for _, link := range s.Ends {
		s.rerouting[link.Suffix+string(link.Quoted)] = true
	}
	for _, t := range s.Trees {
		s.rerouting[suffixOf(t.Component)+quoted(t.Name)] = true
	}
}

// indexPlaces notes which components belong only in the document, or only in presence.
func (s *Set) indexPlaces() {
	for _, t := range s.Trees {
		s.ensureComponent(t.Component).documentOnly = true
	}
	for _, name := range s.namedComponents() {
		s.ensureComponent(name).documentOnly = true
	}
	for _, f := range s.Authors {
		s.ensureComponent(f.Component).documentOnly = true
	}
	for i := range s.Identity {
		s.Identity[i].prepare()
		s.ensureComponent(s.Identity[i].Component).presenceOnly = true
	}
}

// ensureComponent returns the component with a name, and adds it if it is missing.
func (s *Set) ensureComponent(name string) *component {
	name = quoted(name)[1:]
	if s.components[name] == nil {
		s.components[name] = &component{fields: map[string]*field{}}
	}
	return s.components[name]
}

// ensureField returns a field, and adds it if it is missing.
func (s *Set) ensureField(f Field) *field {
	c := s.ensureComponent(f.Component)
	name := quoted(f.Name)
	if c.fields[name] == nil {
		c.fields[name] = new(field)
	}
	return c.fields[name]
}

// lookupField returns what the rules say about a field of the component with a key.
func (s *Set) lookupField(key, name string) (f *field, ok bool) {
	if c := s.components[string(suffixIn([]byte(key))[1:])]; c != nil {
		f, ok = c.fields[name]
	}
	return f, ok
}
