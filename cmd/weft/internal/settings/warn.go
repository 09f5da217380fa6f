package settings

import (
	"fmt"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weftsync/weft/internal/text/yamlfile"
)

// Warnings returns sentences about what was accepted in the settings, or in their files as last
// read, but is probably not what was meant. They quote no value.
func (t Table) Warnings() (all []string) {
	for _, s := range t.All() {
		all = append(all, s.Warnings()...)
	}
	return all
}

// Warnings is like [Table.Warnings] for one setting.
func (s *Setting) Warnings() (all []string) {
	for _, text := range s.warnings {
		all = append(all, s.Name+": "+text)
	}
	return all
}

var spaceInItem = regexp.MustCompile(`[^\s,;["']+ +[^\s,;\]"']`)

// strayCharacters warns of characters that count as a part of a value, probably by mistake.
func (s *Setting) strayCharacters() []string {
	if s.Kind.isList && spaceInItem.MatchString(trimValue(s.text)) {
		return []string{fmt.Sprintf("an item has a space in it: separate items with commas (from %s)", s.from)}
	}
	if s.Kind.trims || s.FlagOnly || s.Name == secretName || trimValue(s.text) == s.text { // jwtauth warns of its secret
		return nil
	}
	return []string{fmt.Sprintf("the value has quotes, spaces or a line end around it, which count as a part of it (from %s)", s.from)}
}

// emptyLists warns of the fields of a file's entries that are present but empty. meanings says for
// each such field what that means.
func emptyLists(content []byte, meanings map[string]string) (warnings []string) {
	root, _ := yamlfile.Parse(content) // the file's parser reports errors
	if root == nil || root.Kind != yaml.SequenceNode {
		return nil
	}
	for _, entry := range yamlfile.Items(root) {
		if entry.Kind != yaml.MappingNode {
			continue
		}
		for _, f := range yamlfile.Fields(entry) {
			if meaning := meanings[f.Name]; meaning != "" && len(yamlfile.Items(f.Value)) == 0 {
				warnings = append(warnings, fmt.Sprintf("line %d: %s is empty, which means %s", f.Line, f.Name, meaning))
			}
		}
	}
	return warnings
}

// trimValue removes the whitespace and the quotes around a value, and the byte order mark of the file that it came from.
func trimValue(text string) string {
	text = strings.TrimSpace(strings.TrimPrefix(text, "\ufeff"))
	for _, quote := range []string{`"`, `'`} {
		if strings.Count(text, quote) == 2 && strings.HasPrefix(text, quote) && strings.HasSuffix(text, quote) {
			return strings.TrimSpace(text[1 : len(text)-1])
		}
	}
	return text
}
