package rulesfile

import (
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/text/naming"
	"github.com/weftsync/weft/internal/text/yamlfile"
)

func (r *reader) roles(f yamlfile.Field) error {
	list, err := entries(f.Value, "roles")
	r.Roles = map[string]*rules.Role{}
	for _, named := range list {
		if named.Name == "" {
			return errorAt(named.Line, "a role needs a name")
		}
		if err := naming.CheckRole(named.Name); err != nil {
			return errorAt(named.Line, "the name of a role %w", err)
		}
		r.RoleOrder = append(r.RoleOrder, named.Name)
		if r.Roles[named.Name], err = r.role(named); err != nil {
			break
		}
	}
	return err
}

func (r *reader) role(f yamlfile.Field) (*rules.Role, error) {
	role := new(rules.Role)
	if yamlfile.IsNull(f.Value) {
		return role, nil
	}
	names := []string{"create", "change", "delete", "unlock", "components", "onlyOwn"}
	given, err := members(f.Value, "the role "+f.Name, names...)
	if err == nil {
		err = notEmpty(f.Value, "components", "list some, or remove the key to allow all")
	}
	if err == nil {
		err = notEmpty(f.Value, "onlyOwn", "list the components that only their author may change, or remove the key")
	}
	for _, name := range names {
		member, ok := given[name]
		switch {
		case !ok || err != nil:
		case name == "create":
			role.Create, err = readBool(member)
		case name == "change":
			role.Change, err = readScope(member)
		case name == "delete":
			role.Delete, err = readScope(member)
		case name == "unlock":
			role.Unlock, err = readBool(member)
		case name == "onlyOwn":
			role.OnlyOwn, err = r.components(member)
		default:
			role.Components, err = r.components(member)
		}
	}
	return role, err
}

// notEmpty returns an error if a mapping has a key with nothing in it, whose absence would allow more.
func notEmpty(n *yaml.Node, key, advice string) error {
	for _, f := range yamlfile.Fields(n) {
		if f.Name == key && (yamlfile.IsNull(f.Value) || f.Value.Kind != yaml.ScalarNode && len(f.Value.Content) == 0) {
			return errorAt(f.Line, "%s is empty: %s", key, advice)
		}
	}
	return nil
}

func readBool(f yamlfile.Field) (bool, error) {
	text, err := oneOf(f, "true", "false")
	return text == "true", err
}

func readScope(f yamlfile.Field) (rules.Scope, error) {
	if text, _ := yamlfile.Text(f.Value); text == "false" {
		return "", nil
	}
	text, err := oneOf(f, "all", "own", "none")
	if text == "none" {
		text = ""
	}
	return rules.Scope(text), err
}

// components reads the names in a role's components or onlyOwn. If there is a schema, that must have them.
func (r *reader) components(f yamlfile.Field) (names []string, err error) {
	for _, item := range items(f.Value) {
		name, _ := yamlfile.Text(item)
		switch _, described := r.Schema[name]; {
		case name == "" || strings.Contains(name, ","):
			return nil, errorAt(item.Line, "%s must be a list of names, as in [comment, reaction]", f.Name)
		case !described && len(r.Schema) > 0 && r.RefuseUnknown:
			return nil, errorAt(item.Line, "%s: the schema has no component %.50q%s", f.Name, name, hint(name, slices.Sorted(maps.Keys(r.Schema))))
		case !described && r.misspelt(name) != "":
			return nil, errorAt(item.Line, "%s: the schema has no component %.50q, did you mean %s? If not, add it to the schema", f.Name, name, r.misspelt(name))
		}
		if f.Name != "onlyOwn" {
			r.warnOfComponent(item.Line, name)
		} else if err := r.checkOnlyOwn(item.Line, name); err != nil {
			return nil, err
		}
		names = append(names, name)
	}
	return names, nil
}

// checkOnlyOwn is stricter than the checks of a role's components, because a wrong name here would leave the component open to all.
func (r *reader) checkOnlyOwn(line int, name string) error {
	switch _, described := r.Schema[name]; {
	case described:
		return r.checkHasAuthor(line, "onlyOwn", name)
	case len(r.Schema) > 0:
		return errorAt(line, "onlyOwn: the schema has no component %.50q%s", name, hint(name, slices.Sorted(maps.Keys(r.Schema))))
	case strings.ContainsAny(name, notInNames+"."), isScopeWord(name):
		return errorAt(line, "onlyOwn: %.50q is not the name of a component; list each by its name, as in [comment, vote]", name)
	}
	return nil
}

// checkHasAuthor returns an error unless a component belongs to the document's entities.
func (r *reader) checkHasAuthor(line int, key, component string) error {
	isIdentity := slices.ContainsFunc(r.Identity, func(c rules.Claimed) bool { return c.Component == component })
	switch c := r.Schema[component]; {
	case c.Singleton:
		return errorAt(line, "%s: %s is a singleton, which has no author; name a component of an entity", key, component)
	case isIdentity, c.Sync != "" && c.Sync != "document":
		return errorAt(line, "%s: %s is not stored in the document, so it has no author; for names in presence, use identity", key, component)
	}
	return nil
}

func (r *reader) authors(f yamlfile.Field) error {
	for _, item := range items(f.Value) {
		if text, _ := yamlfile.Text(item); strings.ContainsAny(text, notInNames) {
			return errorAt(item.Line, "authors must be a list of fields, as in [comment.author, vote.voter]")
		}
		field, err := r.field(item, "authors", "string")
		if err != nil {
			return err
		}
		if err := r.checkHasAuthor(item.Line, "authors", field.Component); err != nil {
			return err
		}
		if field.Name == "_exists" || field.Name == "_version" {
			return errorAt(item.Line, "authors: %s is reserved; name a string field of %s", field.Name, field.Component)
		}
		if !slices.ContainsFunc(r.Authors, func(a rules.AuthorField) bool { return a.Field == field }) {
			r.Authors = append(r.Authors, rules.AuthorField{FieldRef: rules.FieldRef{Field: field}})
		}
	}
	return nil
}

// misspelt returns the schema's component that differs from a name only in case or by a plural, or "". Any other
// name may be a component of the application's own, which the schema need not have.
func (r *reader) misspelt(name string) string {
	for _, known := range slices.Sorted(maps.Keys(r.Schema)) {
		if strings.EqualFold(known, name) || strings.EqualFold(known+"s", name) {
			return known
		}
	}
	return ""
}

func (r *reader) defaultRole(f yamlfile.Field) (err error) {
	if r.Roles == nil {
		return errorAt(f.Line, "defaultRole needs roles, as in roles: {student: {create: true, change: own, delete: own}}")
	}
	r.DefaultRole, err = oneOf(f, slices.Sorted(maps.Keys(r.Roles))...)
	return err
}

func (r *reader) locks(f yamlfile.Field) error {
	for _, item := range items(f.Value) {
		lock, err := r.lock(item)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(r.Locks, func(l rules.Lock) bool {
			return l.Field == lock.Field && l.Covers != nil && lock.Covers != nil && l.Covers.Field == lock.Covers.Field
		}) {
			r.Locks = append(r.Locks, lock)
		}
	}
	return nil
}

func (r *reader) lock(n *yaml.Node) (lock rules.Lock, err error) {
	const example = "as in {field: layer.locked, covers: block.layerId}"
	if n.Kind != yaml.MappingNode {
		return lock, errorAt(n.Line, "a lock must be a mapping, %s", example)
	}
	given, err := members(n, "a lock", "field", "covers")
	if err != nil {
		return lock, err
	}
	field, ok := given["field"]
	if !ok {
		return lock, errorAt(n.Line, "a lock needs a field, %s", example)
	}
	lock.Field, err = r.field(field.Value, "locks", "boolean")
	if covers, ok := given["covers"]; ok && err == nil {
		lock.Covers = new(rules.FieldRef)
		lock.Covers.Field, err = r.field(covers.Value, "locks", "ref")
	}
	return lock, err
}

func (r *reader) follows(f yamlfile.Field) error {
	var fields []rules.Field
	err := r.addFields(f, "ref", &fields)
	for _, field := range fields {
		if !slices.ContainsFunc(r.Follows, func(s rules.FieldRef) bool { return s.Field == field }) {
			r.Follows = append(r.Follows, rules.FieldRef{Field: field})
		}
	}
	return err
}

func (r *reader) identity(f yamlfile.Field) error {
	const example = "as in {user.userId: sub, user.name: name}"
	list, err := entries(f.Value, "identity")
	if err != nil {
		return err
	}
	for _, named := range list {
		claim, _ := yamlfile.Text(named.Value)
		if claim == "" || yamlfile.IsNull(named.Value) || !strings.Contains(named.Name, ".") {
			return errorAt(named.Line, "identity must give a claim for each field, %s", example)
		}
		field, err := r.field(&yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: named.Name, Line: named.Line}, "identity", "string")
		if err != nil {
			return err
		}
		if r.declared[field.Component].Sync == "document" {
			return errorAt(named.Line, "identity: %s belongs in the document, and only presence can be set from a token", field.Component)
		}
		if r.Schema[field.Component].Sync == "document" {
			r.Warnings = append(r.Warnings, "identity has no effect on "+named.Name+", which the preset keeps in the document; give your component another name")
			continue
		}
		r.Identity = append(r.Identity, rules.Claimed{FieldRef: rules.FieldRef{Field: field}, Claim: claim})
	}
	return nil
}
