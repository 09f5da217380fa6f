package chart

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

const (
	chartDir    = "../../helm/weft"
	releaseName = "canvas"
	namespace   = "rooms"
	fullname    = "canvas-weft"
)

// values are what a user gives to helm.
type values = map[string]any

// parse reads values as `--values` does.
func parse(t *testing.T, text string) values {
	t.Helper()
	v := values{}
	if err := yaml.Unmarshal([]byte(text), &v); err != nil {
		t.Fatalf("values: %v\n%s", err, text)
	}
	return v
}

// merge overlays values; the last one wins.
func merge(all ...values) values {
	sum := values{}
	for _, v := range all {
		for key, value := range v {
			inner, isMap := value.(map[string]any)
			before, wasMap := sum[key].(map[string]any)
			if isMap && wasMap {
				value = merge(before, inner)
			}
			sum[key] = value
		}
	}
	return sum
}

// rendering is the output of `helm install` for a set of values.
type rendering struct {
	objects []object // including the `helm test` pods
	notes   string
}

type object struct {
	meta.TypeMeta `json:",inline"`
	Metadata      meta.ObjectMeta `json:"metadata"`
	text          string
}

func (o object) String() string { return o.Kind + " " + o.Metadata.Name }

// helm runs a Helm command with the values, and without access to a cluster.
func helm(v values, args ...string) ([]byte, error) {
	text, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	run := exec.Command("helm", append(args, "--namespace", namespace, "--values", "-")...)
	// Helm runs thousands of times, too briefly to need a garbage collector.
	run.Env = append(os.Environ(), "KUBECONFIG="+os.DevNull, "GOGC=off")
	run.Stdin = bytes.NewReader(text)
	return output(run)
}

// output returns what a command prints, and an error with all its output if it fails.
func output(run *exec.Cmd) ([]byte, error) {
	var said bytes.Buffer
	run.Stderr = &said
	out, err := run.Output()
	if err != nil {
		return out, fmt.Errorf("%w\n%s%s", err, out, said.Bytes())
	}
	return out, nil
}

// install renders the chart with `helm install --dry-run=client`.
func install(v values) (rendering, error) { return installChart(releaseName, chartDir, v) }

func installChart(release, dir string, v values) (rendering, error) {
	out, err := helm(v, "install", release, dir, "--dry-run=client", "--output=json")
	if err != nil {
		return rendering{}, err
	}
	var r struct {
		Info     struct{ Notes string }
		Manifest string
		Hooks    []struct{ Manifest string }
	}
	if err := json.Unmarshal(out, &r); err != nil {
		return rendering{}, err
	}
	texts := []string{r.Manifest}
	for _, hook := range r.Hooks {
		texts = append(texts, hook.Manifest)
	}
	rendered := rendering{notes: r.Info.Notes}
	for text := range strings.SplitSeq("\n"+strings.Join(texts, "\n---\n"), "\n---") {
		o := object{text: text}
		if err := yaml.Unmarshal([]byte(text), &o); err != nil {
			return rendering{}, fmt.Errorf("%w in:\n%s", err, text)
		}
		if o.Kind != "" {
			rendered.objects = append(rendered.objects, o)
		}
	}
	return rendered, nil
}

func mustInstall(t *testing.T, v values) rendering {
	t.Helper()
	r, err := install(v)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// all returns the objects of a kind.
func all[T any](t *testing.T, r rendering, kind string) []T {
	t.Helper()
	var found []T
	for _, o := range r.objects {
		if o.Kind != kind {
			continue
		}
		var typed T
		if err := yaml.Unmarshal([]byte(o.text), &typed); err != nil {
			t.Fatalf("%s: %v", o, err)
		}
		found = append(found, typed)
	}
	return found
}

// one returns the only object of a kind, or the named one if a name is given.
func one[T any](t *testing.T, r rendering, kind string, name ...string) T {
	t.Helper()
	var found []object
	for _, o := range r.objects {
		if o.Kind == kind && (len(name) == 0 || o.Metadata.Name == name[0]) {
			found = append(found, o)
		}
	}
	if len(found) != 1 {
		t.Fatalf("%d objects of kind %s %v, want one", len(found), kind, name)
	}
	return all[T](t, rendering{objects: found}, kind)[0]
}

func (r rendering) has(kind string) bool {
	return slices.ContainsFunc(r.objects, func(o object) bool { return o.Kind == kind })
}

// stream is the rendering as `helm template` prints it.
func (r rendering) stream() []byte {
	var b bytes.Buffer
	for _, o := range r.objects {
		fmt.Fprintf(&b, "---\n%s\n", o.text)
	}
	return b.Bytes()
}

// env returns a container's environment variable, or "" if unset.
func env(c core.Container, name string) string {
	for _, e := range c.Env {
		if e.Name == name {
			if e.ValueFrom != nil && e.ValueFrom.FieldRef != nil {
				return e.ValueFrom.FieldRef.FieldPath
			}
			return e.Value
		}
	}
	return ""
}

// ciValues returns the values files that ship with the chart.
func ciValues(t *testing.T) map[string]values {
	t.Helper()
	files, err := filepath.Glob(chartDir + "/ci/*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("no values in %s/ci: %v", chartDir, err)
	}
	found := map[string]values{}
	for _, file := range append(files, chartDir+"/examples/production.yaml") {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		found[filepath.Base(file)] = parse(t, string(text))
	}
	return found
}
