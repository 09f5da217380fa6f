package chart

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write the chart's README")

// TestReadmeIsCurrent checks that the chart's README matches what helm-docs generates from its
// template and values.yaml, and that every value is documented.
func TestReadmeIsCurrent(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"Chart.yaml", "values.yaml", "README.md.gotmpl"} {
		text, err := os.ReadFile(filepath.Join(chartDir, name))
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	run := exec.Command("helm-docs", "--chart-search-root", dir, "--sort-values-order", "file", "--log-level", "warning")
	if out, err := run.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	want, err := os.ReadFile(filepath.Join(dir, "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(chartDir, "README.md")
	if *update {
		if err := os.WriteFile(path, want, 0o644); err != nil { //nolint:gosec // everybody may read it
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != string(want) {
		t.Error("the chart's README is out of date: run `make chart-docs`")
	}
	for line := range strings.SplitSeq(string(got), "\n") {
		if strings.HasPrefix(line, "| `") && strings.HasSuffix(line, "|  |") {
			t.Errorf("not explained: %s", line)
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
