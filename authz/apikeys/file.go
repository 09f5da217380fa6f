package apikeys

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// parse reads the list of keys. Errors identify an entry by line and key id instead of quoting it,
// because the file may contain a secret by mistake.
func parse(file []byte) ([]key, error) {
	decoder := yaml.NewDecoder(bytes.NewReader(file))
	var doc yaml.Node
	switch err := decoder.Decode(&doc); {
	case errors.Is(err, io.EOF):
		return nil, errors.New("is empty: it must be a YAML list of keys, or [] for none")
	case err != nil:
		return nil, notYAML(err)
	}
	if err := decoder.Decode(new(yaml.Node)); !errors.Is(err, io.EOF) {
		return nil, errors.New("has more than one YAML document")
	}
	root := doc.Content[0]
	if root.Kind != yaml.SequenceNode {
		return nil, fmt.Errorf("line %d: this is not a YAML list of keys", root.Line)
	}
	keys := make([]key, 0, len(root.Content))
	for n, entry := range root.Content {
		entry = resolved(entry)
		k, line, err := parseKey(entry)
		for _, other := range keys {
			switch {
			case err != nil:
			case other.id == k.id:
				err = errors.New("another key has this id")
			case other.hash == k.hash:
				err = fmt.Errorf("%s has the same sha256", other.id)
			}
		}
		if err != nil {
			name := fmt.Sprintf("key %d", n+1)
			if k.id != "" {
				name += fmt.Sprintf(" (%.50s)", k.id)
			}
			return nil, fmt.Errorf("line %d: %s: %w", line, name, err)
		}
		keys = append(keys, k)
	}
	return keys, nil
}

var yamlLine = regexp.MustCompile(`line \d+`)

func notYAML(err error) error {
	if line := yamlLine.FindString(err.Error()); line != "" {
		return fmt.Errorf("%s: this is not YAML", line)
	}
	return errors.New("is not YAML")
}

// resolved follows an alias.
func resolved(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

// parseKey reads one entry. line is where the error is.
func parseKey(entry *yaml.Node) (k key, line int, err error) {
	if entry.Kind != yaml.MappingNode {
		return k, entry.Line, errors.New("it is not a mapping with id, sha256 and scopes")
	}
	k.all = true
	seen := map[string]bool{}
	for i := 0; i+1 < len(entry.Content); i += 2 {
		name, value := entry.Content[i], resolved(entry.Content[i+1])
		if seen[name.Value] {
			return k, name.Line, fmt.Errorf("%.50s appears twice", name.Value)
		}
		seen[name.Value] = true
		if err := k.take(name.Value, value); err != nil {
			return k, name.Line, err
		}
	}
	for _, name := range []string{"id", "sha256", "scopes"} {
		if !seen[name] {
			return k, entry.Line, fmt.Errorf("it has no %s", name)
		}
	}
	return k, entry.Line, nil
}

// take parses one field of an entry.
func (k *key) take(name string, value *yaml.Node) (err error) {
	switch name {
	case "id":
		if k.id = text(value); k.id == "" {
			return errors.New("id is not a string")
		}
	case "sha256":
		hash, err := hex.DecodeString(text(value))
		if err != nil || len(hash) != len(k.hash) {
			return errors.New("sha256 is not 64 hexadecimal digits, as `weft keys new` prints them")
		}
		copy(k.hash[:], hash)
	case "scopes":
		if k.scopes = texts(value); len(k.scopes) == 0 {
			return errors.New("scopes must be a non-empty list")
		}
		for _, s := range k.scopes {
			if !slices.Contains(Scopes, s) {
				return fmt.Errorf("unknown scope %.50q; the scopes are %s", s, strings.Join(Scopes, ", "))
			}
		}
	case "rooms":
		if k.all, k.rooms = false, texts(value); k.rooms == nil {
			return errors.New("rooms is not a list; leave it out if the key is for every room")
		}
		for _, glob := range k.rooms {
			if _, err := path.Match(glob, ""); err != nil {
				return fmt.Errorf("%.50q is not a pattern such as team-*", glob)
			}
		}
	case "expires":
		if value.Decode(&k.expires) != nil || k.expires.IsZero() {
			return errors.New("expires is not a date or a time, such as 2027-01-31 or 2027-01-31T12:00:00Z")
		}
	default:
		return fmt.Errorf("unknown field %.50q; the fields are id, sha256, scopes, rooms and expires", name)
	}
	return nil
}

// text returns a scalar as written, so that digits are not converted to a number, or "" if n is not
// a scalar.
func text(n *yaml.Node) string {
	if n.Kind != yaml.ScalarNode || n.Tag == "!!null" {
		return ""
	}
	return n.Value
}

// texts returns a list of strings, or nil if n is not one.
func texts(n *yaml.Node) []string {
	if n.Kind != yaml.SequenceNode {
		return nil
	}
	list := make([]string, 0, len(n.Content))
	for _, item := range n.Content {
		s := text(resolved(item))
		if s == "" {
			return nil
		}
		list = append(list, s)
	}
	return list
}
