package chart

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestOddValues sets each value in values.yaml to plausible mistakes. The result must be objects
// that Kubernetes can decode, or an error message from the schema or the chart.
func TestOddValues(t *testing.T) {
	odd := []any{nil, "", `no: "word" # {{é}}`, "1e3", true, false, 0, 1000000.0, []any{}, map[string]any{}}
	schema := readChart(t, "values.schema.json")
	// A schema without conditions judges each value alone, so its refusal holds for every base.
	text, _ := json.Marshal(schema)
	unconditional := !regexp.MustCompile(`"(if|not|dependen\w+)":`).Match(text)
	refused, rendered := map[string]bool{}, map[string]bool{}
	var stream bytes.Buffer
	for base, v := range map[string]values{
		"cluster":  merge(parse(t, plain), parse(t, everything), parse(t, "autoscaling: {enabled: true}")),
		"embedded": parse(t, "{auth: {existingSecret: a}, redis: {embedded: {enabled: true}}}"),
		"file":     parse(t, "{mode: file, auth: {existingSecret: a}}"),
	} {
		for _, path := range paths(schema) {
			for _, o := range odd {
				written, _ := json.Marshal(o)
				mistake := fmt.Sprintf("%s: %s", strings.Join(path, "."), written)
				if refused[mistake] {
					continue
				}
				name := base + " with " + mistake
				r, err := install(merge(v, at(path, o)))
				if err != nil && !inPlainWords(err) {
					t.Errorf("%s: %v", name, err)
				}
				refused[mistake] = unconditional && err != nil && strings.Contains(err.Error(), "specifications of the schema")
				for _, o := range r.objects {
					if !rendered[o.text] {
						rendered[o.text] = true
						fmt.Fprintf(&stream, "---\n# %s\n%s\n", name, o.text)
					}
				}
			}
		}
	}
	if out, err := decode("go.mod", stream.Bytes()); err != nil || len(out) == 0 {
		t.Error(err)
	}
}

// paths returns the paths of all values in a schema, including their parents.
func paths(schema map[string]any) (all [][]string) {
	for name, inner := range fixed(schema) {
		all = append(all, []string{name})
		for _, path := range paths(inner.(map[string]any)) {
			all = append(all, append([]string{name}, path...))
		}
	}
	return all
}

// at returns values with only path set.
func at(path []string, value any) values {
	for _, name := range slices.Backward(path) {
		value = values{name: value}
	}
	return value.(values)
}

var ownWords = regexp.MustCompile(`execution error at \([^)]+\): [^<]+$`)

// inPlainWords reports whether an error is written for chart users rather than template authors.
func inPlainWords(err error) bool {
	return strings.Contains(err.Error(), "schema") || ownWords.MatchString(err.Error())
}
