// Package yamlfile reads the YAML files that people write: settings, API keys and webhooks. Errors
// complete the sentence "the file …". They name a line and quote no value, since any may be a secret.
package yamlfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"sort"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weftsync/weft/internal/text/usertext"
)

// Parse returns the content of a file's only document, or nil if it has none. Empty documents do not
// count. A syntax error names the field on its line if that is among fields.
func Parse(data []byte, fields ...string) (*yaml.Node, error) {
	text, err := usertext.Decode(data)
	if err != nil {
		return nil, fmt.Errorf("cannot be read: %w", err)
	}
	roots, err := documents(text)
	switch {
	case err != nil:
		return nil, syntaxError(text, err, fields)
	case len(roots) == 0:
		return nil, nil
	case len(roots) > 1:
		return nil, fmt.Errorf("has more than one YAML document: the second begins in line %d; remove the --- before it", roots[1].Line)
	}
	if n := withOwnTag(roots[0]); n != nil {
		return nil, fmt.Errorf("line %d: a value begins with !, which YAML takes for a tag: put the value in quotes", n.Line)
	}
	return roots[0], nil
}

func documents(text []byte) (roots []*yaml.Node, err error) {
	for decoder := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var doc yaml.Node
		switch err := decoder.Decode(&doc); {
		case errors.Is(err, io.EOF):
			return roots, nil
		case err != nil:
			return nil, err
		case !IsNull(doc.Content[0]):
			roots = append(roots, doc.Content[0])
		}
	}
}

// withOwnTag finds a value such as `!secret name`, of which the library would drop the first word.
func withOwnTag(n *yaml.Node) *yaml.Node {
	if len(n.Tag) > 1 && n.Tag[0] == '!' && n.Tag[1] != '!' {
		return n
	}
	for _, child := range n.Content {
		if found := withOwnTag(child); found != nil {
			return found
		}
	}
	return nil
}

var (
	lineEnd       = regexp.MustCompile(`\r\n|\r|\n`)
	libraryPrefix = regexp.MustCompile(`^yaml: (line \d+: )?`)
	fieldOfLine   = regexp.MustCompile(`^[\s{-]*["']?([\w-]+)`)
)

// syntaxError locates err. The library names no line, or the one before, or the one where the
// enclosing block begins. The faulty line is the first after which the same error occurs.
func syntaxError(text []byte, err error, fields []string) error {
	lines := lineEnd.Split(string(text), -1)
	at := sort.Search(len(lines)-1, func(n int) bool {
		_, again := documents([]byte(strings.Join(lines[:n+1], "\n") + "\n"))
		return again != nil && again.Error() == err.Error()
	})
	for n, line := range lines[:at+1] {
		if n == at { // an earlier fence that is indented is a part of a value
			line = strings.TrimSpace(line)
		}
		if strings.HasPrefix(line, "```") || strings.HasPrefix(line, "~~~") {
			return fmt.Errorf("is not YAML: line %d is the fence of a Markdown code block: remove the lines with %s", n+1, line[:3])
		}
	}
	place := fmt.Sprintf("line %d", at+1)
	if m := fieldOfLine.FindStringSubmatch(lines[at]); m != nil && slices.Contains(fields, m[1]) {
		place += ", at " + m[1]
	}
	cause := libraryPrefix.ReplaceAllString(err.Error(), "")
	switch line := lines[at]; {
	case strings.Contains(cause, "anchor"): // the only message that quotes the file
		cause = "a value that begins with * needs quotes"
	case strings.HasPrefix(strings.TrimLeft(line, " -"), "\t"):
		cause = "indent with spaces, not tabs"
	case strings.Contains(cause, "escape"), strings.Contains(cause, "hexdecimal"):
		cause = `a value with a \ needs single quotes, not double ones`
	case strings.Contains(cause, "cannot start any token"), strings.Contains(cause, "alphabetic or numeric"):
		cause = "a value that begins with a sign such as *, @ or % needs quotes"
	}
	return fmt.Errorf("is not YAML: %s: %s", place, cause)
}

// IsNull reports whether nothing was written for n, or null.
func IsNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.Tag == "!!null" }

func resolved(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

// Items returns the items of a list, with aliases followed and without the empty ones.
func Items(list *yaml.Node) (items []*yaml.Node) {
	for _, item := range list.Content {
		if item = resolved(item); !IsNull(item) {
			items = append(items, item)
		}
	}
	return items
}

// A Field is a member of a mapping.
type Field struct {
	Name  string
	Line  int
	Value *yaml.Node // never an alias
}

// Fields returns the members of a mapping in order, duplicates included, and then those that it
// inherits with <<.
func Fields(mapping *yaml.Node) []Field { return fields(mapping, map[*yaml.Node]bool{}) }

func fields(mapping *yaml.Node, visited map[*yaml.Node]bool) (list []Field) {
	if visited[mapping] {
		return nil
	}
	visited[mapping] = true
	var parents []*yaml.Node
	for pair := range slices.Chunk(mapping.Content, 2) {
		name, value := resolved(pair[0]), resolved(pair[1])
		from := []*yaml.Node{value}
		if value.Kind == yaml.SequenceNode {
			from = Items(value)
		}
		if name.Tag == "!!merge" && !slices.ContainsFunc(from, func(n *yaml.Node) bool { return n.Kind != yaml.MappingNode }) {
			parents = append(parents, from...)
		} else {
			list = append(list, Field{name.Value, pair[0].Line, value})
		}
	}
	for _, parent := range parents {
		for _, f := range fields(parent, visited) {
			if !slices.ContainsFunc(list, func(own Field) bool { return own.Name == f.Name }) {
				list = append(list, f)
			}
		}
	}
	return list
}

// Each calls take for each field of an entry in a list, and requires the entry to have those that
// are needed, and none twice. line is where the error is.
func Each(entry *yaml.Node, needed []string, take func(Field) error) (line int, err error) {
	if entry.Kind != yaml.MappingNode {
		return entry.Line, fmt.Errorf("it is not a mapping with the fields %s", strings.Join(needed, ", "))
	}
	seen := map[string]bool{}
	for _, f := range Fields(entry) {
		if seen[f.Name] {
			return f.Line, fmt.Errorf("%.50s appears twice", f.Name)
		}
		seen[f.Name] = true
		if err := take(f); err != nil {
			return f.Line, err
		}
	}
	for _, name := range needed {
		if !seen[name] {
			return entry.Line, fmt.Errorf("it has no %s", name)
		}
	}
	return entry.Line, nil
}

var fieldName = regexp.MustCompile(`^[A-Za-z_-]{1,20}\b`)

// Unknown returns the error for a field that is not among known. It quotes only a name that looks like one: without a
// space after the colon, YAML reads the value as a part of the name.
func Unknown(f Field, known []string) error {
	name := fieldName.FindString(f.Name)
	if name != f.Name {
		name += "…"
	}
	return fmt.Errorf("unknown field %q; the fields are %s", name, strings.Join(known, ", "))
}

// Text returns a scalar as written, so that digits are not converted to a number. ok is false for
// anything else, and for null.
func Text(n *yaml.Node) (text string, ok bool) {
	if n.Kind != yaml.ScalarNode || IsNull(n) {
		return "", false
	}
	return n.Value, true
}

// Texts returns the [Items] of a list of scalars. ok is false if n is not one.
func Texts(n *yaml.Node) (texts []string, ok bool) {
	if n.Kind != yaml.SequenceNode {
		return nil, false
	}
	for _, item := range Items(n) {
		text, ok := Text(item)
		if !ok {
			return nil, false
		}
		texts = append(texts, text)
	}
	return texts, true
}
