// Package rulesfile reads a rules file, which says what a document may hold and who may change it; see docs/rules.md. The result
// is for the field Rules of [room.Config] or of a cluster's configuration.
package rulesfile

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/storage/osfile"
	"github.com/weftsync/weft/internal/text/yamlfile"
	"github.com/weftsync/weft/room"
)

// Load reads the rules in a file, and the schema that it names. To follow changes, call it again and pass
// the result to Replace of the rules that are in use.
func Load(path string) (*room.Rules, error) {
	var loaded *room.Rules
	text, err := osfile.ReadLimited(path, maxFile)
	if err == nil {
		loaded, err = Parse(text, filepath.Dir(path))
	}
	if err != nil {
		return nil, fmt.Errorf("the rules file %q %w", path, err)
	}
	return loaded, nil
}

// Parse is like [Load] for the content of a file. The path of a schema is relative to dir. An error names
// the line, and completes the sentence "the file …".
func Parse(text []byte, dir string) (*room.Rules, error) {
	names := make([]string, len(keys))
	for i, key := range keys {
		names[i] = key.name
	}
	root, err := yamlfile.Parse(text, names...)
	if err != nil {
		return nil, err
	}
	if root == nil { // as a failed script leaves it, or an editor for a moment; it must not turn all rules off
		return nil, errors.New("is empty or has only comments; to have no rules, write {} in it")
	}
	r := reader{dir: dir, Config: rules.Config{CleanHTML: newCleaner().clean}}
	if err := r.read(root, names); err != nil {
		return nil, fmt.Errorf("has a mistake in %w", err)
	}
	r.warnOfKeys(root)
	r.warnIfIneffective()
	return rules.New(r.Config), nil
}

// reader collects the rules of one file.
type reader struct {
	rules.Config
	dir string
	// declared has the components before the preset overruled any part. A rule that fits them is no mistake.
	declared map[string]rules.Component
}

// keys has the keys of a file in the order in which they are read, wherever the file has them: each may
// build on those before it.
var keys = []struct {
	name string
	read func(*reader, yamlfile.Field) error
}{
	{"extends", (*reader).extends},
	{"allowHtml", (*reader).allowHTML},
	{"schema", (*reader).schema},
	{"mode", func(r *reader, f yamlfile.Field) error {
		mode, err := oneOf(f, "enforce", "report")
		r.Report = mode == "report"
		return err
	}},
	{"unknown", func(r *reader, f yamlfile.Field) error {
		verdict, err := oneOf(f, "accept", "refuse")
		if r.RefuseUnknown = verdict == "refuse"; r.RefuseUnknown && len(r.Schema) == 0 {
			return errorAt(f.Line, "unknown: refuse would refuse everything, because there is no schema: add schema or extends")
		}
		return err
	}},
	{"maxEntities", func(r *reader, f yamlfile.Field) error { return count(f, &r.MaxEntities) }},
	{"oldestBuild", func(r *reader, f yamlfile.Field) error { return count(f, &r.OldestBuild) }},
	{"trees", (*reader).trees},
	{"html", func(r *reader, f yamlfile.Field) error { return r.addFields(f, "string", &r.HTML) }},
	{"urls", func(r *reader, f yamlfile.Field) error { return r.addFields(f, "string", &r.URLs) }},
	{"locks", (*reader).locks},
	{"follows", (*reader).follows},
	{"identity", (*reader).identity},
	{"authors", (*reader).authors},
	{"roles", (*reader).roles},
	{"defaultRole", (*reader).defaultRole},
}

func (r *reader) read(root *yaml.Node, names []string) error {
	given, err := members(root, "the file", names...)
	if err == nil {
		err = notEmpty(root, "roles", "add a role, or remove the key to let every writer do everything")
	}
	if err != nil {
		return err
	}
	for _, key := range keys {
		if f, ok := given[key.name]; ok {
			if err := key.read(r, f); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *reader) extends(f yamlfile.Field) error {
	name, err := oneOf(f, slices.Sorted(maps.Keys(presets))...)
	if err != nil {
		return err
	}
	return presets[name](r)
}

func (r *reader) trees(f yamlfile.Field) error {
	var fields []rules.Field
	err := r.addFields(f, "ref", &fields)
	for _, field := range fields {
		if !slices.ContainsFunc(r.Trees, func(t rules.Tree) bool { return t.Field == field }) {
			r.Trees = append(r.Trees, rules.Tree{Field: field})
		}
	}
	return err
}

// maxFile bounds a rules file and a schema, in bytes.
const maxFile = 8 << 20
