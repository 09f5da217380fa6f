package rules

import (
	"slices"
	"strings"

	"github.com/weftsync/weft/internal/wire"
)

// An application changes a component's fields through migrations, each with a name. A component's field _version names the
// last migration that it has had. The schema describes only the latest version.

// age says whether an entry has the latest version, and so the fields that the schema describes.
type age int

const (
	current age = iota
	unsure      // it may come from an old build, but pages take its values as they are
	older       // pages migrate it first
)

// ageOf returns the age of an entry. c may be nil. stored means that the entry is a component of a stored document. A write
// without a version keeps that of the room's component.
func (c *component) ageOf(p *wire.ComponentPatch, stored bool) age {
	if c == nil || len(c.Versions) == 0 {
		return current
	}
	at := slices.IndexFunc(p.Fields, isVersion)
	hasVersion := at >= 0
	if hasVersion {
		switch c.classify(p.Fields[at].Value) {
		case latestVersion, unknownVersion: // a repair makes an unknown version the latest
			return current
		case earlierVersion:
		}
	}
	if p.Exists == wire.Creates && (stored || hasVersion) {
		return older
	}
	return unsure
}

// versionKind says how a value of _version relates to a component's migrations.
type versionKind int

const (
	unknownVersion versionKind = iota
	earlierVersion             // also null, which comes before the first migration
	latestVersion
)

func (c *component) classify(version []byte) versionKind {
	if version[0] == 'n' {
		return earlierVersion
	}
	if version[0] != '"' {
		return unknownVersion
	}
	at := slices.Index(c.Versions, string(textOf(version)))
	switch {
	case at < 0:
		return unknownVersion
	case at == len(c.Versions)-1:
		return latestVersion
	}
	return earlierVersion
}

// checkVersion checks field i of an entry, which is _version. It appends any violation to found.
func (c *component) checkVersion(p *wire.ComponentPatch, i int, found []Violation) []Violation {
	if c.classify(p.Fields[i].Value) != unknownVersion {
		return found
	}
	if len(c.Versions) == 0 {
		return append(found, fieldViolation(p, i, Version, "must be null, because the component has no migrations").withReplacement([]byte("null")))
	}
	latest := quoted(c.Versions[len(c.Versions)-1])
	return append(found, fieldViolation(p, i, Version, "must be null or one of "+strings.Join(c.Versions, ", ")).withReplacement([]byte(latest)))
}

// RequireVersion appends a violation to found if an entry that creates a component does not say which version it has. Pages
// would take it for the oldest and migrate it, whichever its writer has meant. This binds only what a backend writes itself.
func (s *Set) RequireVersion(p *wire.ComponentPatch, found []Violation) []Violation {
	c := s.components[string(p.Key[len(entityOf(p.Key))+1:])]
	if c == nil || len(c.Versions) == 0 || slices.ContainsFunc(p.Fields, isVersion) {
		return found
	}
	problem := "is missing; it must name the last migration that the values have had, which is one of " +
		strings.Join(c.Versions, ", ") + ", or be null if they have had none"
	v := NewViolation(shortened(p.Key), versionName, Version, problem)
	v.Example = []byte(quoted(c.Versions[len(c.Versions)-1]))
	return append(found, v)
}

// RequireVersions is [Set.RequireVersion] for all entries of a backend's patches that create a component.
func (s *Set) RequireVersions(l *wire.List, found []Violation) []Violation {
	for _, patch := range l.Patches {
		for i := range patch {
			if patch[i].Exists == wire.Creates {
				found = s.RequireVersion(&patch[i], found)
			}
		}
	}
	return found
}

// RequireSingletonVersions is [Set.RequireVersion] for each update that is a backend's first entry for a singleton. It creates
// the singleton if the room lacks that, and only then does its violation count.
func (s *Set) RequireSingletonVersions(l *wire.List) (found []Violation) {
	seen := map[string]bool{} // of the schema's singletons
	for _, patch := range l.Patches {
		for i := range patch {
			p := &patch[i]
			if string(entityOf(p.Key)) != singletonEntity || p.Exists == wire.Deletes || seen[string(p.Key)] {
				continue
			}
			if p.Exists == wire.Updates && len(p.Fields) == 0 || s.components[string(p.Key[len(singletonEntity)+1:])] == nil {
				continue
			}
			seen[string(p.Key)] = true
			if p.Exists == wire.Updates {
				found = s.RequireVersion(p, found)
			}
		}
	}
	return found
}

func isVersion(f wire.Field) bool { return string(f.Name) == versionName }

// bindsOlderVersions reports whether a value must fit d although its component has an older version. A page migrates such
// a component before it looks at its values, so those may be of any type, except what no migration expects.
func (d *Def) bindsOlderVersions(f *wire.Field) bool {
	if f.Value[0] == 'n' && d.element() != nil { // null in the place of a list
		return true
	}
	return d.Preset != nil && d.Preset.check(f) != ""
}
