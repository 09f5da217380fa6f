package rulesfile

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/internal/text/yamlfile"
)

// Some files are valid, but cannot do what they seem to say. They get warnings instead of errors, and keep their
// meaning, because release 0.4 started with them.

func (r *reader) warn(line int, format string, args ...any) {
	r.Warnings = append(r.Warnings, errorAt(line, format, args...).Error())
}

// warnIfIneffective looks at the finished rules.
func (r *reader) warnIfIneffective() {
	if len(r.Schema)+len(r.Trees)+len(r.HTML)+len(r.URLs)+len(r.Identity)+len(r.Authors)+len(r.Roles) == 0 && r.MaxEntities == 0 && r.OldestBuild == 0 {
		r.Warnings = append(r.Warnings, "the rules are empty or have no effect, so nothing is protected; for the Woven Canvas editor, write extends: woven-canvas")
	}
}

// warnOfKeys checks the file's keys after all have been read.
func (r *reader) warnOfKeys(root *yaml.Node) {
	preset := map[string]int{"trees": len(r.Trees), "html": len(r.HTML), "urls": len(r.URLs), "locks": len(r.Locks), "follows": len(r.Follows)}
	for _, f := range yamlfile.Fields(root) {
		switch empty := f.Value.Kind != yaml.ScalarNode && len(f.Value.Content) == 0; {
		case yamlfile.IsNull(f.Value):
			r.warn(f.Line, "%s has no value, and so no effect; give it a value, or remove it", f.Name)
		case empty && preset[f.Name] > 0:
			r.warn(f.Line, "%s is empty, but the preset's list still holds, since a file only adds to it; remove the key", f.Name)
		case empty:
		case f.Name == "locks" && r.Roles == nil:
			r.warn(f.Line, "locks have no effect without roles; add roles: {writer: {create: true, change: all, delete: all}} and defaultRole: writer")
		case f.Name == "allowHtml" && len(r.HTML) == 0:
			r.warn(f.Line, "allowHtml has no effect, because no field is cleaned; list your fields in html")
		case f.Name == "roles":
			r.warnOfRoles(f)
		}
	}
}

func (r *reader) warnOfRoles(roles yamlfile.Field) {
	for _, f := range yamlfile.Fields(roles.Value) {
		switch role := r.Roles[f.Name]; {
		case r.DefaultRole == "" && (f.Name == "default" || f.Name == "*"):
			r.warn(f.Line, "the role %q is only for sessions that name it, and sessions without a role only read; add defaultRole: %[1]q", f.Name)
		case !role.Create && role.Change == "" && role.Delete == "" && (role.Unlock || role.Components != nil):
			r.warn(f.Line, "the role %s only reads, because unlock and components allow nothing by themselves; add create, change or delete", f.Name)
		case role.OnlyOwn != nil && role.Change != rules.All && role.Delete != rules.All:
			r.warn(f.Line, "onlyOwn has no effect in the role %s, because it only narrows all to own; write change: all or delete: all, or remove the key", f.Name)
		case role.Components != nil && slices.ContainsFunc(role.OnlyOwn, func(name string) bool { return !slices.Contains(role.Components, name) }):
			r.warn(f.Line, "onlyOwn names a component that the role %s may not write at all; add it to components too, or remove it", f.Name)
		}
	}
}

// notInNames has the characters that show a pattern, a key or several names where one name belongs.
const notInNames = "*?[]{}|!^/,; "

// isScopeWord reports whether a name says how much is allowed, and so is hardly a component's.
func isScopeWord(name string) bool {
	return slices.Contains(strings.Fields("all any everything own none true false"), strings.ToLower(name))
}

// warnOfComponent checks a name in a role's components.
func (r *reader) warnOfComponent(line int, name string) {
	search := shorttext.Search{Typed: name}
	for known := range r.Schema {
		if !strings.Contains(strings.ToLower(name), strings.ToLower(known)) { // as textNote does, on purpose
			search.See(known)
		}
	}
	owner, _, _ := strings.Cut(name, ".")
	taken := fmt.Sprintf("components: %.50q is taken as the name of one component", name)
	switch c, described := r.Schema[name]; {
	case c.Sync == "ephemeral":
		r.warn(line, "components: %s is presence, and the list limits only the document; remove the name", name)
	case described:
	case strings.ContainsAny(name, notInNames), r.Schema[owner].Fields != nil, isScopeWord(name):
		r.warn(line, "%s; list each component by its name, or remove the key to allow all", taken)
	case len(search.Near()) > 0:
		r.warn(line, "%s, which the schema lacks; did you mean %s? If not, add it to the schema", taken, slices.Min(search.Near()))
	}
}

// warnOfField checks a field in the value of a key.
func (r *reader) warnOfField(line int, key string, f rules.Field) {
	switch c, described := r.Schema[f.Component]; {
	case !described && strings.ContainsAny(f.Component+f.Name, notInNames):
		r.warn(line, "%s: %.50q is taken as the name of one field, since there are no patterns; list each field, as in [text.content, note.content]", key, f.Component+"."+f.Name)
	case (key == "trees" || key == "locks" || key == "follows") && (c.Sync == "ephemeral" || c.Singleton):
		r.warn(line, "%s is for the document's entities, but %s is presence or a singleton; name a field of another component", key, f.Component)
	}
}
