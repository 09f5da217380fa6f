package webhook

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weftsync/weft/internal/text/usertext"
	"github.com/weftsync/weft/internal/text/yamlfile"
)

// ParseEndpoints reads a YAML list of endpoints. The error completes the sentence "the file …",
// names the line and never contains a secret.
func ParseEndpoints(text []byte) (list []Endpoint, err error) {
	root, err := yamlfile.Parse(text, endpointFields...)
	if err != nil || root == nil {
		return nil, err
	}
	if root.Kind != yaml.SequenceNode {
		return nil, fmt.Errorf("line %d: this is not a YAML list of {url, secret, events, rooms}", root.Line)
	}
	lines := map[string]int{}
	for n, entry := range yamlfile.Items(root) {
		var e Endpoint
		if line, err := yamlfile.Each(entry, endpointFields[:2], e.setField); err != nil {
			return nil, fmt.Errorf("line %d: endpoint %d: %w", line, n+1, err)
		}
		name := e.Name()
		if first, twice := lines[name]; twice {
			return nil, fmt.Errorf("has two endpoints with the same URL, apart from credentials and query, in line %d and line %d: %s", first, entry.Line, name)
		}
		lines[name], list = entry.Line, append(list, e)
	}
	return list, nil
}

// setField parses and checks one field of an entry.
func (e *Endpoint) setField(f yamlfile.Field) error {
	text, _ := yamlfile.Text(f.Value)
	texts, isList := yamlfile.Texts(f.Value)
	switch f.Name {
	case "url":
		e.URL = strings.TrimSpace(text)
	case "secret":
		e.Secret = text
	case "events":
		e.Events = texts
	case "rooms":
		e.Rooms = texts
	default:
		return yamlfile.Unknown(f, endpointFields)
	}
	needsList := slices.Contains(endpointFields[2:], f.Name)
	switch {
	case needsList && !isList && !yamlfile.IsNull(f.Value):
		return fmt.Errorf("%s is not a list: put it in [ and ]", f.Name)
	case !needsList && f.Value.Kind != yaml.ScalarNode:
		return fmt.Errorf("%s is not a string", f.Name)
	case usertext.IsPlaceholder(text):
		return fmt.Errorf("%s has a placeholder that nothing has filled in, and Weft does not expand variables: write the value itself into this file", f.Name)
	}
	return e.check(f.Name)
}
