package rulesfile

import (
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/rolename"
	"github.com/weftsync/weft/internal/yamlfile"
)

func (r *reader) roles(f yamlfile.Field) error {
	list, err := entries(f.Value, "roles")
	r.Roles = map[string]*rules.Role{}
	for _, named := range list {
		if named.Name == "" {
			return errorAt(named.Line, "a role needs a name")
		}
		if err := rolename.Check(named.Name); err != nil {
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
	names := []string{"create", "change", "delete", "unlock", "components"}
	given, err := members(f.Value, "the role "+f.Name, names...)
	if err == nil {
		err = notEmpty(f.Value, "components", "list some, or remove the key to allow all")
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

// components reads the names of a role's components. If there is a schema, that must have them.
func (r *reader) components(f yamlfile.Field) (names []string, err error) {
	for _, item := range items(f.Value) {
		name, _ := yamlfile.Text(item)
		switch _, described := r.Schema[name]; {
		case name == "" || strings.Contains(name, ","):
			return nil, errorAt(item.Line, "components must be a list of names, as in [comment, reaction]")
		case !described && len(r.Schema) > 0 && r.RefuseUnknown:
			return nil, errorAt(item.Line, "components: the schema has no component %.50q%s", name, hint(name, slices.Sorted(maps.Keys(r.Schema))))
		case !described && r.misspelt(name) != "":
			return nil, errorAt(item.Line, "components: the schema has no component %.50q, did you mean %s? If not, add it to the schema", name, r.misspelt(name))
		}
		r.warnOfComponent(item.Line, name)
		names = append(names, name)
	}
	return names, nil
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
