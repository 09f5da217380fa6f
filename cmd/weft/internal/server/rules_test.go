package server

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/testutil/program"
)

func TestRulesAreReloadedUnlessTheyAreWrong(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("rules.yaml", "schema: schema.json\noldestBuild: 1")
	write("schema.json", `{"components": {"a": {}}}`)
	lines := new(program.Log)
	s := readServer(t, lines, "--dev", "--rules-file", filepath.Join(dir, "rules.yaml"))
	s.files.addRules(s.settings)
	for _, step := range []struct {
		file, text        string
		build, components int
		logged            string
	}{
		{"other", "", 1, 1, ""},
		{"rules.yaml", "schema: schema.json\noldestBuild: 2", 2, 1, "now in force"},
		{"schema.json", `{"components": {"a": {}, "b": {}}}`, 2, 2, "now in force"},
		{"schema.json", `{"components": {`, 2, 2, "is not JSON"},
		{"other", "", 2, 2, ""},
		{"schema.json", `{"components": {"a": {}}}`, 2, 1, "now in force"},
		{"rules.yaml", "# oldestBuild: 2\n", 2, 1, "write {}"},
		{"rules.yaml", "\noldestBiuld: 3", 2, 1, "did you mean oldestBuild?"},
		{"rules.yaml", "", 2, 1, "the previous ones stay in force"},
		{"rules.yaml", "extends: woven-canvas\nschema: {components: {text: {fields: {content: {type: ref}}}}}", 0, 17, "text.content"},
		{"rules.yaml", "{}", 0, 0, "now in force"},
	} {
		before := len(lines.String())
		write(step.file, step.text)
		s.files.files[0].reload(t.Context(), s.log)
		set, logged := rules.Current(s.settings.Cluster.Rules), lines.String()[before:]
		if set.OldestBuild != step.build || len(set.Schema) != step.components || !strings.Contains(logged, step.logged) || step.logged == "" && logged != "" {
			t.Fatalf("after %+v: build %d, %d components, and the log has %q", step, set.OldestBuild, len(set.Schema), logged)
		}
	}
}

func TestRulesWithoutFiles(t *testing.T) {
	s := readServer(t, new(program.Log), "--dev", "--rules", "{schema: {components: {note: {fields: {body: {type: string}}}}}, html: [note.body]}")
	if set := rules.Current(s.settings.Rooms.Rules); set == nil || len(set.Schema) != 1 || len(set.HTML) != 1 {
		t.Fatalf("the rules are %+v", set)
	}
}
