package rulesfile

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/internal/text/yamlfile"
)

// errorAt returns an error that begins with its line, as do all errors of this file's functions.
func errorAt(line int, format string, args ...any) error {
	return fmt.Errorf("line %d: %w", line, fmt.Errorf(format, args...))
}

// hint ends the message about an unknown name with the nearest known one, or else with the first few.
func hint(typed string, known []string) string {
	const maxListed = 20
	search := shorttext.Search{Typed: typed}
	for _, name := range known {
		search.See(name)
	}
	switch nearest := search.Near(); {
	case len(nearest) > 0:
		return ", did you mean " + nearest[0] + "?"
	case len(known) == 0:
		return ""
	case len(known) > maxListed:
		known = append(known[:maxListed:maxListed], "…")
	}
	return "; choose from " + strings.Join(known, ", ")
}

// entries returns the members of a mapping, none of which may appear twice. what names the mapping.
func entries(n *yaml.Node, what string) ([]yamlfile.Field, error) {
	if n.Kind != yaml.MappingNode {
		return nil, errorAt(n.Line, "%s must be a mapping, as in `key: value`, with a space after the colon", what)
	}
	list, lines := yamlfile.Fields(n), map[string]int{}
	for _, f := range list {
		if first, seen := lines[f.Name]; seen {
			return nil, errorAt(f.Line, "%.50q is already in line %d", f.Name, first)
		}
		lines[f.Name] = f.Line
	}
	return list, nil
}

// members is like entries for a mapping whose keys are known. It leaves out those without a value.
func members(n *yaml.Node, what string, known ...string) (map[string]yamlfile.Field, error) {
	list, err := entries(n, what)
	given := map[string]yamlfile.Field{}
	for _, f := range list {
		if !slices.Contains(known, f.Name) {
			return nil, errorAt(f.Line, "unknown key %.50q%s", f.Name, hint(f.Name, known))
		}
		if !yamlfile.IsNull(f.Value) {
			given[f.Name] = f
		}
	}
	return given, err
}

func oneOf(f yamlfile.Field, choices ...string) (string, error) {
	text, ok := yamlfile.Text(f.Value)
	switch {
	case !ok:
		return "", errorAt(f.Line, "%s must be one word: %s", f.Name, strings.Join(choices, " or "))
	case !slices.Contains(choices, text):
		return "", errorAt(f.Line, "%s cannot be %.50q%s", f.Name, text, hint(text, choices))
	}
	return text, nil
}

func count(f yamlfile.Field, into *int) (err error) {
	text, _ := yamlfile.Text(f.Value)
	if *into, err = strconv.Atoi(text); err != nil || *into < 0 {
		return errorAt(f.Line, "%s must be a whole number that is not negative, such as 12", f.Name)
	}
	return nil
}

// items returns the items of a list. Anything else stands for a list of one.
func items(n *yaml.Node) []*yaml.Node {
	if n.Kind == yaml.SequenceNode {
		return yamlfile.Items(n)
	}
	return []*yaml.Node{n}
}

// addFields adds a list of fields to those that into has already.
func (r *reader) addFields(f yamlfile.Field, wantedType string, into *[]rules.Field) error {
	for _, item := range items(f.Value) {
		field, err := r.field(item, f.Name, wantedType)
		if err != nil {
			return err
		}
		if !slices.Contains(*into, field) {
			*into = append(*into, field)
		}
	}
	return nil
}

// field reads COMPONENT.FIELD in the value of a key. If there is a schema, that must have the field, with
// the wanted type.
func (r *reader) field(n *yaml.Node, key, wantedType string) (rules.Field, error) {
	text, _ := yamlfile.Text(n)
	dot := strings.LastIndexByte(text, '.')
	if dot <= 0 || dot == len(text)-1 || strings.Count(text, ".") > 1 && strings.ContainsAny(text, ", ") {
		return rules.Field{}, errorAt(n.Line, "%s must be a list of fields, as in [component.field, other.field]", key)
	}
	f := rules.Field{Component: text[:dot], Name: text[dot+1:]}
	component, described := r.Schema[f.Component]
	switch def, has := component.Fields[f.Name]; {
	case len(r.Schema) == 0:
	case !described:
		return f, errorAt(n.Line, "%s: the schema has no component %.50q%s", key, f.Component, hint(f.Component, slices.Sorted(maps.Keys(r.Schema))))
	case !has:
		return f, errorAt(n.Line, "%s: %s has no field %.50q%s", key, f.Component, f.Name, hint(f.Name, slices.Sorted(maps.Keys(component.Fields))))
	case def.Type != wantedType && r.declared[f.Component].Fields[f.Name].Type != wantedType:
		return f, errorAt(n.Line, "%s: %s must have the type %s, but has the type %s", key, text, wantedType, def.Type)
	}
	r.warnOfField(n.Line, key, f)
	return f, nil
}
