package roomhttp

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/text/shorttext"
)

const maxWarnings = 10

// searchWarnings lists the likely mistakes in a search. They are no errors, because an id may have any character, and a
// room may hold components and fields that the schema lacks. set may be nil.
func (x *exchange) searchWarnings(set *rules.Set, found bool) (warnings []string) {
	if !found && slices.ContainsFunc(x.query("id"), func(id string) bool { return strings.ContainsAny(id, ",/") }) {
		warnings = append(warnings, "id: an id is the part of a key before the slash; for several ids, repeat the parameter")
	}
	if set == nil || len(set.Schema) == 0 {
		return warnings
	}
	for _, parameter := range []string{"component", "in", "fields"} {
		for _, name := range x.names(parameter) {
			lack := missingFromSchema(set, name, parameter != "component")
			if lack == "" || slices.Contains(warnings, parameter+": "+lack) {
				continue
			}
			if warnings = append(warnings, parameter+": "+lack); len(warnings) == maxWarnings {
				return warnings
			}
		}
	}
	return warnings
}

// missingFromSchema returns which part of a name the schema lacks, if any.
func missingFromSchema(set *rules.Set, name string, takesFields bool) string {
	if _, known := set.Schema[name]; known {
		return ""
	}
	components := slices.Sorted(maps.Keys(set.Schema))
	for end := len(name); takesFields && end >= 0; end = strings.LastIndex(name[:end], ".") {
		if component, known := set.Schema[name[:end]]; known {
			return missingField(name[:end+1], name, slices.Sorted(maps.Keys(component.Fields)))
		}
	}
	if takesFields {
		for _, component := range components {
			if _, has := set.Schema[component].Fields[name]; has {
				return fmt.Sprintf("%.100q is a field, so put its component in front, as in %s.%s", name, component, name)
			}
		}
		name, _, _ = strings.Cut(name, ".")
	}
	return fmt.Sprintf("the schema has no component %.100q%s", name, shorttext.Suggest("", name, components))
}

// missingField is like missingFromSchema, for a name that begins with prefix, which is a known component and a dot.
func missingField(prefix, name string, fields []string) string {
	known := []string{prefix + "_version"}
	for _, field := range fields {
		known = append(known, prefix+field)
	}
	if slices.Contains(known, name) {
		return ""
	}
	return fmt.Sprintf("the schema has no field %.100q%s", name, shorttext.Suggest(prefix, name, known))
}
