package chart

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// TestEveryValueIsExplained checks that each value, or a mapping around it, has a comment that begins with "# --".
func TestEveryValueIsExplained(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(chartDir, "values.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	var file yaml.Node
	if err := yaml.Unmarshal(text, &file); err != nil {
		t.Fatal(err)
	}
	checkComments(t, "", file.Content[0])
}

func checkComments(t *testing.T, at string, mapping *yaml.Node) {
	t.Helper()
	for i := 0; i < len(mapping.Content); i += 2 {
		key, value := mapping.Content[i], mapping.Content[i+1]
		switch {
		case strings.Contains(key.HeadComment, "# -- "):
		case value.Kind == yaml.MappingNode && len(value.Content) > 0:
			checkComments(t, at+key.Value+".", value)
		default:
			t.Errorf("values.yaml does not explain %s%s", at, key.Value)
		}
	}
}

// TestSchemaKnowsEveryValue checks that values.yaml and the schema list the same values, except for
// those a parent chart supplies.
func TestSchemaKnowsEveryValue(t *testing.T) {
	compare(t, "", readChart(t, "values.yaml"), readChart(t, "values.schema.json"))
}

// readChart reads a file of the chart.
func readChart(t *testing.T, name string) values {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(chartDir, name))
	if err != nil {
		t.Fatal(err)
	}
	return parse(t, string(text))
}

// fixed returns a schema's properties, or none for a free-form map or a Kubernetes object.
func fixed(schema map[string]any) map[string]any {
	properties, _ := schema["properties"].(map[string]any)
	if schema["additionalProperties"] != false {
		return nil
	}
	return properties
}

func compare(t *testing.T, at string, v, schema map[string]any) {
	t.Helper()
	properties := fixed(schema)
	if properties == nil {
		return
	}
	for name, p := range properties {
		value, there := v[name]
		if !there && at+name != "global" && at+name != "enabled" {
			t.Errorf("values.yaml does not have %s%s", at, name)
		}
		if inner, ok := value.(map[string]any); ok {
			compare(t, at+name+".", inner, p.(map[string]any))
		}
	}
	for name := range v {
		if properties[name] == nil {
			t.Errorf("the schema does not have %s%s", at, name)
		}
	}
}
