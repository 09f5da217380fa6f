package rulesfile

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/storage/osfile"
	"github.com/weftsync/weft/internal/text/usertext"
	"github.com/weftsync/weft/internal/text/yamlfile"
)

// schema reads the path of a schema, or the schema itself.
func (r *reader) schema(f yamlfile.Field) error {
	if f.Value.Kind == yaml.MappingNode {
		return r.addSchema(f.Value)
	}
	path, _ := yamlfile.Text(f.Value)
	if path == "" {
		return errorAt(f.Line, "schema must be the path of one file, or the schema itself")
	}
	if !filepath.IsAbs(path) {
		path = filepath.Join(r.dir, path)
	}
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() { // a pipe could block a reload for ever
		return errorAt(f.Line, "the schema %q is not a file", path)
	}
	data, err := osfile.ReadLimited(path, maxFile)
	if err == nil {
		err = r.addSchemaFile(data)
	}
	if err != nil {
		return errorAt(f.Line, "the schema %q %w", path, err)
	}
	return nil
}

// addSchemaFile returns an error that completes the sentence "the file …".
func (r *reader) addSchemaFile(data []byte) error {
	text, err := usertext.DecodeJSON(data)
	if err != nil {
		return fmt.Errorf("is not JSON: %w", err)
	}
	nodes := jsonNodes{text: text, decoder: usertext.NewJSONDecoder(text), line: 1}
	if err := r.addSchema(nodes.next()); err != nil {
		return fmt.Errorf("has a mistake in %w", err)
	}
	return nil
}

// jsonNodes gives valid JSON the form of YAML, which has line numbers. The YAML library itself would
// refuse some JSON, such as an escaped emoji.
type jsonNodes struct {
	text     []byte
	decoder  *jsontext.Decoder
	at, line int
}

func (j *jsonNodes) next() *yaml.Node {
	token, _ := j.decoder.ReadToken() // the text is valid
	end := int(j.decoder.InputOffset())
	j.at, j.line = end, j.line+bytes.Count(j.text[j.at:end], []byte("\n"))
	n := &yaml.Node{Kind: yaml.ScalarNode, Value: token.String(), Line: j.line}
	switch token.Kind() {
	case '"':
		n.Tag = "!!str"
	case 'n':
		n.Tag = "!!null"
	case '{':
		n.Kind = yaml.MappingNode
	case '[':
		n.Kind = yaml.SequenceNode
	}
	if n.Kind != yaml.ScalarNode {
		for j.decoder.PeekKind() != '}' && j.decoder.PeekKind() != ']' {
			n.Content = append(n.Content, j.next())
		}
		_, _ = j.decoder.ReadToken()
	}
	return n
}

// addSchema adds components; see [rules.Config.Extend].
func (r *reader) addSchema(n *yaml.Node) error {
	given, err := members(n, "a schema", "components")
	if err != nil {
		return err
	}
	if len(given) == 0 {
		return errorAt(n.Line, "the schema has no components; `npx @weftsync/weft schema` writes one")
	}
	components, err := entries(given["components"].Value, "components")
	if err != nil {
		return err
	}
	if r.Schema == nil {
		r.Schema, r.declared = map[string]rules.Component{}, map[string]rules.Component{}
	}
	for _, f := range components {
		component, err := readComponent(f)
		if err != nil {
			return err
		}
		if component.Sync == "local" || component.Sync == "none" { // those never leave their page
			if _, preset := r.Schema[f.Name]; preset {
				r.Warnings = append(r.Warnings, "the schema cannot make the preset's component "+f.Name+" local; give your component another name")
			}
		} else {
			r.declared[f.Name] = component
			r.Extend(f.Name, component)
		}
	}
	return nil
}

func readComponent(named yamlfile.Field) (c rules.Component, err error) {
	given, err := members(named.Value, fmt.Sprintf("the component %.50q", named.Name), "sync", "singleton", "versions", "fields")
	if err != nil {
		return c, err
	}
	if f, ok := given["sync"]; ok {
		if c.Sync, err = oneOf(f, "document", "ephemeral", "local", "none"); err != nil {
			return c, err
		}
	}
	if f, ok := given["singleton"]; ok && f.Value.Decode(&c.Singleton) != nil {
		return c, errorAt(f.Line, "singleton must be true or false")
	}
	if f, ok := given["versions"]; ok {
		if c.Versions, ok = yamlfile.Texts(f.Value); !ok {
			return c, errorAt(f.Line, "versions must be a list of the names of migrations")
		}
	}
	var fields []yamlfile.Field
	if f, ok := given["fields"]; ok {
		fields, err = entries(f.Value, "fields")
	}
	c.Fields = map[string]rules.Def{}
	for _, f := range fields {
		if c.Fields[f.Name], err = readDef(f.Value); err != nil {
			return c, errorAt(f.Line, "the field %.50s.%.50s %w", named.Name, f.Name, err)
		}
	}
	return c, err
}

var (
	defKeys = []string{"type", "btype", "maxLength", "length", "size", "elementDef", "values", "default", "schemaDefault"} // a World adds the last
	types   = []string{"string", "number", "boolean", "binary", "enum", "ref", "array", "tuple", "buffer"}
)

// readDef returns an error that completes the sentence "the field …".
func readDef(n *yaml.Node) (def rules.Def, err error) {
	var plain map[string]any
	err = n.Decode(&plain)
	text, notJSON := json.Marshal(plain)
	if err != nil || notJSON != nil || plain == nil {
		return def, errors.New(`must be a definition such as {"type": "string", "maxLength": 100}`)
	}
	for _, f := range yamlfile.Fields(n) {
		if !slices.Contains(defKeys, f.Name) {
			return def, fmt.Errorf("has the unknown key %.50q%s", f.Name, hint(f.Name, defKeys))
		}
	}
	if bad, ok := errors.AsType[*json.UnmarshalTypeError](json.Unmarshal(text, &def)); ok {
		return def, fmt.Errorf("has the wrong kind of value for %s", bad.Field)
	}
	switch {
	case !slices.Contains(types, def.Type):
		return def, fmt.Errorf("has the unknown type %.50q%s", def.Type, hint(def.Type, types))
	case def.MaxLength < 0 || def.ElementDef != nil && def.ElementDef.MaxLength < 0:
		return def, errors.New("has a negative maxLength")
	}
	return def, def.Validate()
}
