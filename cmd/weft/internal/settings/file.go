package settings

import (
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weftsync/weft/internal/storage/osfile"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/internal/text/usertext"
	"github.com/weftsync/weft/internal/text/yamlfile"
)

const configName = "config"

// configSetting names the YAML file. It comes first, since other settings are
// looked up in the file.
func configSetting() *Setting {
	return &Setting{Name: configName, Kind: Text(new(string), "FILE"),
		Usage: "YAML file of settings, keyed by flag name: `save-interval: 2s`. Flags and environment variables override it."}
}

type fileValue struct{ text, from string }

// maxConfigFile bounds the file, in bytes.
const maxConfigFile = 1 << 20

// readFile reads a YAML config file: a mapping from flag names to values in flag syntax. A list may
// also be a YAML list. The errors complete the sentence "the file …".
func readFile(path string, known Table) (map[string]fileValue, []error) {
	text, err := osfile.ReadLimited(path, maxConfigFile)
	if err != nil {
		return nil, []error{err}
	}
	var names []string
	for _, s := range known.All() {
		names = append(names, s.Name)
	}
	root, err := yamlfile.Parse(text, names...)
	switch {
	case err != nil:
		return nil, []error{err}
	case root == nil:
		return nil, nil // nothing but comments
	case root.Kind != yaml.MappingNode:
		return nil, []error{fmt.Errorf("is not a YAML mapping from settings to values: line %d should look like `log-level: info`", root.Line)}
	}
	values := map[string]fileValue{}
	var problems []error
	for _, f := range yamlfile.Fields(root) {
		name := settingName(f.Name)
		s := known.find(name)
		if s == nil || s.FlagOnly {
			shown := f.Name
			if end := strings.IndexAny(shown, ":= "); end >= 0 { // a value follows, which may be a secret
				shown = shown[:end+1] + "…"
			}
			problems = append(problems, fmt.Errorf("line %d: unknown setting %q%s", f.Line, shorttext.Truncate(shown, maxShown), shorttext.Suggest("", name, names)))
			continue
		}
		text, ok := s.fileText(f.Value)
		switch _, twice := values[name]; {
		case twice:
			problems = append(problems, fmt.Errorf("line %d: %s appears twice", f.Line, name))
		case !ok && s.Kind.isFile:
			problems = append(problems, fmt.Errorf("line %d: %s must be a text: write `%[2]s: |`, and indent its lines below that", f.Line, name))
		case !ok:
			problems = append(problems, fmt.Errorf("line %d: %s must have a plain value", f.Line, name))
		default:
			values[name] = fileValue{text, fmt.Sprintf("%s, line %d", path, f.Line)}
		}
	}
	return values, problems
}

// settingName returns the name that a key stands for, which may be spelled like the variable.
func settingName(key string) string {
	return strings.ReplaceAll(strings.ToLower(strings.TrimPrefix(key, envPrefix)), "_", "-")
}

// fileText returns a value's literal text, so that 1h, true and 8MiB are parsed by the setting and
// not by YAML.
func (s *Setting) fileText(value *yaml.Node) (text string, ok bool) {
	if items, ok := yamlfile.Texts(value); ok && s.Kind.isList {
		// A list of only empty items is a template's mistake, and an empty list may allow everything.
		return strings.Join(items, ","), len(items) > 0 || len(value.Content) == 0
	}
	if s.Kind.isFile && value.Kind == yaml.MappingNode && len(value.Content) == 0 {
		return "{}", true // what the refusal of empty rules tells people to write
	}
	return yamlfile.Text(value)
}

// ReadFile reads and decodes a text file of at most limit bytes. Its errors complete the sentence
// "the file …", as do those of the functions below.
func ReadFile(path string, limit int64) ([]byte, error) {
	data, err := osfile.ReadLimited(path, limit)
	if err != nil {
		return nil, err
	}
	return decode(data)
}

func decode(data []byte) ([]byte, error) {
	text, err := usertext.Decode(data)
	if err != nil {
		return nil, fmt.Errorf("cannot be read: %w", err)
	}
	return text, nil
}
