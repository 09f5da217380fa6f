package rules

import (
	"strings"

	"github.com/weftsync/weft/internal/wire"
)

// The fields that every component may have, as canonical JSON.
const (
	existsName  = `"_exists"`  // true creates the component, and false deletes it
	versionName = `"_version"` // the last migration that the component has had
)

// canaryKey is what `weft canary`, a command that tests a running server, writes. No application's schema has it.
const canaryKey = `"weft-canary/probe"`

// inherited has the names that every JavaScript object has. The client looks fields and keys up in plain
// objects, and throws if it finds one of these.
var inherited = func() map[string]bool {
	names := map[string]bool{}
	for name := range strings.FieldsSeq(`constructor hasOwnProperty isPrototypeOf propertyIsEnumerable toLocaleString toString valueOf
		__proto__ __defineGetter__ __defineSetter__ __lookupGetter__ __lookupSetter__`) {
		names[quoted(name)] = true
	}
	return names
}()

// Inspect returns the violations in a document's patches, or in those of presence. It changes nothing.
func (s *Set) Inspect(l *wire.List, presence bool) (found []Violation) {
	for _, patch := range l.Patches {
		for i := range patch {
			found = s.inspect(&patch[i], presence, false, found)
		}
	}
	return found
}

// InspectStored is like Inspect for a component of a stored document.
func (s *Set) InspectStored(p *wire.ComponentPatch) []Violation {
	return s.inspect(p, false, true, nil)
}

// inspect appends the violations in one entry to found. stored means that the entry is a component of a stored document.
func (s *Set) inspect(p *wire.ComponentPatch, presence, stored bool, found []Violation) []Violation {
	entity := entityOf(p.Key)
	c := s.components[string(p.Key[len(entity)+1:])] // without a slash, the client takes all of the key for the name
	if rule, problem := s.checkKey(p, entity, c, presence); rule != "" {
		return append(found, componentViolation(p, rule, problem))
	}
	if p.Exists == wire.Deletes {
		return found
	}
	age := c.ageOf(p, stored)
	for i := range p.Fields {
		found = s.checkField(c, p, i, age, found)
	}
	return found
}

// checkKey returns the rule that a whole entry breaks, or "". entity is [entityOf] its key. c is nil if no rule names the
// entry's component.
func (s *Set) checkKey(p *wire.ComponentPatch, entity []byte, c *component, presence bool) (rule, problem string) {
	inSchema := c != nil && c.inSchema
	switch {
	case len(entity) == 0 && inherited[string(p.Key)]:
		return Place, "has a key that a page cannot hold"
	case presence && c.belongsInDocument():
		return Place, "belongs in the document, not in presence"
	case p.Exists == wire.Deletes: // any component may be deleted
	case len(entity) == 0 && c != nil:
		return Place, "must have a key of the form ENTITY/NAME"
	case !inSchema && s.RefuseUnknown && string(p.Key) != canaryKey:
		return Unknown, "is not in the schema"
	case !presence && c.belongsInPresence():
		return Place, "belongs in presence, not in the document"
	case !inSchema: // only the schema knows the singletons
	case c.Singleton && string(entity) != singletonEntity:
		return Place, "is a singleton, so its key must be SINGLETON/NAME"
	case !c.Singleton && string(entity) == singletonEntity:
		return Place, "is no singleton, so its key must be ENTITY/NAME"
	}
	return "", ""
}

// belongsInDocument reports whether presence must not have the component. c may be nil.
func (c *component) belongsInDocument() bool {
	if c == nil {
		return false
	}
	if c.inSchema {
		return c.Sync == "document"
	}
	return c.documentOnly
}

// belongsInPresence reports whether a document must not have the component. c may be nil.
func (c *component) belongsInPresence() bool {
	return c != nil && (c.Sync == "ephemeral" || c.presenceOnly)
}

// checkField appends the violation by field i of an entry, if there is one, to found. c is nil if no rule names the
// entry's component.
func (s *Set) checkField(c *component, p *wire.ComponentPatch, i int, age age, found []Violation) []Violation {
	f := &p.Fields[i]
	var known *field
	if c != nil {
		known = c.fields[string(f.Name)]
	}
	switch name := f.Name; {
	case known != nil:
		return s.checkKnownField(known, p, i, age, found)
	case string(name) == existsName:
		if p.Exists == wire.Updates { // it is neither true nor false, and a page would treat 1 as true
			v := fieldViolation(p, i, Type, "must be true or false")
			v.Example = []byte("true")
			return append(found, v)
		}
	case inherited[string(name)]:
		return append(found, fieldViolation(p, i, Unknown, "has a name that a page cannot hold"))
	case c == nil || !c.inSchema: // only the schema knows versions and all fields
	case string(name) == versionName:
		return c.checkVersion(p, i, found)
	case s.RefuseUnknown && age == current:
		return append(found, fieldViolation(p, i, Unknown, "is not in the schema"))
	}
	return found
}

// checkKnownField is [Set.checkField] for a field that the rules name. It checks the definition first, and then HTML or a URL.
func (s *Set) checkKnownField(known *field, p *wire.ComponentPatch, i int, age age, found []Violation) []Violation {
	f := &p.Fields[i]
	if d := known.def; d != nil && (age != older || d.bindsOlderVersions(f)) {
		if rule := d.check(f); rule != "" {
			return append(found, s.schemaViolation(known, p, i, rule))
		}
	}
	if known.html || known.url {
		return s.checkMarkup(known, p, i, found)
	}
	return found
}

// schemaViolation returns the violation by a value that does not fit its definition. Its repair is the nearest valid
// value if there is one, and otherwise the default.
func (s *Set) schemaViolation(known *field, p *wire.ComponentPatch, i int, rule string) Violation {
	d := known.def
	value := p.Fields[i].Value
	v := fieldViolation(p, i, rule, "must be "+d.expectation()).withReplacement(d.fallback())
	switch {
	case d.Rank && value[0] == '"':
		v.Example = []byte(`"a1"`)
		v.replacement = []byte(quoted(nearestRank(string(textOf(value)), d.maxLen())))
	case rule == Length && d.Type == "string":
		if text, ok := s.sanitize(known, truncate(string(textOf(value)), d.maxLen())); ok {
			v.replacement = []byte(quoted(text))
		}
	}
	return v
}
