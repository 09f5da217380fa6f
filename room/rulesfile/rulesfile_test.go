package rulesfile

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/engine/rules"
)

const noteSchema = "{\"components\": {\n\t\"note\": {\"sync\": \"document\", \"singleton\": false, \"versions\": [\"v1\"], \"fields\": {\n" +
	`"body": {"type": "string", "default": "\ud83c\udfa8"}, "parent": {"type": "ref"}, "x": {"type": "number", "btype": "float32", "default": 1e-7}}}}}`

// load reads rules.yaml from a folder that also has schema.json.
func load(t *testing.T, text, schema string) (*rules.Set, error) {
	t.Helper()
	dir := t.TempDir()
	for name, content := range map[string]string{"rules.yaml": text, "schema.json": schema} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	loaded, err := Load(filepath.Join(dir, "rules.yaml"))
	return rules.Current(loaded), err
}

func summary(s *rules.Set) string {
	var trees []string
	for _, t := range s.Trees {
		trees = append(trees, t.Component+"."+t.Name+"@"+t.Position)
	}
	return fmt.Sprint(len(s.Schema), s.Report, s.RefuseUnknown, s.MaxEntities, s.OldestBuild, trees, s.HTML, s.URLs)
}

func TestFiles(t *testing.T) {
	for text, want := range map[string]string{
		"# nothing yet\ntrees:\n": "0 false false 0 0 [] [] []",
		"\ufeffmode: report\r\noldestBuild: '12'\r\nhtml: my.note.body\r\n": "0 true false 0 12 [] [{my.note body}] []",
		"extends: woven-canvas": "17 false false 4800 0 [block.parentId@position layer.parentId@] [{text content}] [{embed embedUrl} {embed url}]",
		"html: [note.body, text.content]\ntrees: [block.parentId, note.parent]\nmaxEntities: 9\nunknown: refuse\nschema: schema.json\nextends: woven-canvas": "18 false true 9 0 [block.parentId@position layer.parentId@ note.parent@] [{text content} {note body}] [{embed embedUrl} {embed url}]",
		"extends: woven-canvas\nschema: {components: {layer: {sync: document}, block: {fields: {parentId: {type: ref}}}, camera: {sync: local}}}":            "17 false false 4800 0 [block.parentId@position layer.parentId@] [{text content}] [{embed embedUrl} {embed url}]",
	} {
		if set, err := load(t, text, noteSchema); err != nil {
			t.Errorf("%q: %v", text, err)
		} else if got := summary(set); got != want {
			t.Errorf("%q:\n got %s\nwant %s", text, got, want)
		}
	}
}

func TestSchemaKeepsItsDefinitions(t *testing.T) {
	set, err := load(t, "schema: schema.json", "\ufeff"+noteSchema)
	if err != nil {
		t.Fatal(err)
	}
	note := set.Schema["note"]
	if got := fmt.Sprintf("%s %v %s %s %s", note.Sync, note.Versions, note.Fields["body"].Default, note.Fields["x"].Btype, note.Fields["x"].Default); got != `document [v1] "🎨" float32 1e-7` {
		t.Error(got)
	}
}

func TestMistakesNameTheLineAndTheNearestName(t *testing.T) {
	const preset = "extends: woven-canvas\n"
	for text, want := range map[string]string{
		"\ntres: []":                                  `line 2: unknown key "tres", did you mean trees?`,
		"max_entities: 1":                             "did you mean maxEntities?",
		"colour: red":                                 "choose from extends, allowHtml, schema, mode",
		"extends: woven":                              `line 1: extends cannot be "woven", did you mean woven-canvas?`,
		"mode: reprot":                                "did you mean report?",
		"mode: [report]":                              "mode must be one word: enforce or report",
		"mode:report":                                 "line 1: the file must be a mapping",
		"mode: report\nmode: enforce":                 `line 2: "mode" is already in line 1`,
		"trees:\n\t- a.b":                             "line 2: indent with spaces",
		"unknown: refuse":                             "there is no schema",
		"oldestBuild: 1.2":                            "line 1: oldestBuild must be a whole number",
		"maxEntities: -1":                             "not negative",
		"html: [content]":                             "html must be a list of fields",
		"html: a.b, c.d":                              "html must be a list of fields",
		preset + "trees:\n- blok.parentId":            `line 3: trees: the schema has no component "blok", did you mean block?`,
		preset + "urls: [embed.embedURL]":             `line 2: urls: embed has no field "embedURL", did you mean embedUrl?`,
		preset + "trees: [block.rank]":                "block.rank must have the type ref, but has the type string",
		preset + "html: [text.fontSizePx]":            "must have the type string",
		"allowHtml:\n- data-id\n- SCRIPT":             `line 3: allowHtml cannot allow "script"`,
		"allowHtml: {elements: [x]}":                  "allowHtml must be a list",
		"":                                            "write {}",
		"\ufeff \r\n":                                 "write {}",
		"# extends: woven-canvas\n":                   "write {}",
		"---\n":                                       "write {}",
		"roles: {}":                                   "line 1: roles is empty",
		"roles:\n#  a: {}":                            "line 1: roles is empty",
		"roles: {a: {components: []}}":                "components is empty",
		"roles: [teacher]":                            "roles must be a mapping",
		"roles:\n  a: {chnage: all}":                  `line 2: unknown key "chnage", did you mean change?`,
		"roles: {a: {change: true}}":                  "choose from all, own, none",
		"roles: {a: {create: own}}":                   "choose from true, false",
		"roles: {student: }\ndefaultRole: studnet":    "line 2: defaultRole cannot be \"studnet\", did you mean student?",
		"defaultRole: student":                        "defaultRole needs roles",
		"locks: [layer.locked]":                       "a lock must be a mapping",
		"locks: [{covers: a.b}]":                      "a lock needs a field",
		"identity: {name: name}":                      "identity must give a claim for each field",
		preset + "roles: {a: {components: [blocks]}}": "did you mean block?",
		preset + "locks: [{field: layer.label}]":      "must have the type boolean",
		preset + "follows: [connector.startUv]":       "must have the type ref",
		preset + "identity:\n  user.userID: sub":      `line 3: identity: user has no field "userID", did you mean userId?`,
		preset + "identity: {text.content: name}":     "only presence can be set from a token",
		"roles:\n  a: {onlyOwn: []}":                  "line 2: onlyOwn is empty",
		"roles: {a: {onlyown: [note]}}":               "did you mean onlyOwn?",
		"roles: {a: {onlyOwn: true}}":                 `onlyOwn: "true" is not the name of a component`,
		"roles: {a: {onlyOwn: [note.text]}}":          "is not the name of a component",
		"roles: {a: {onlyOwn: {note: true}}}":         "onlyOwn must be a list of names",
		preset + "roles:\n  a: {onlyOwn: [txet]}":     `line 3: onlyOwn: the schema has no component "txet"`,
		preset + "roles: {a: {onlyOwn: [user]}}":      "onlyOwn: user is not stored in the document",
		"schema: {components: {a: {singleton: true, sync: document, fields: {}}}}\nroles: {a: {onlyOwn: a}}": "line 2: onlyOwn: a is a singleton",
		"authors: [comment]":                         "line 1: authors must be a list of fields",
		"authors: {comment.author: sub}":             "authors must be a list of fields",
		"authors: ['*.author']":                      "authors must be a list of fields",
		"authors: [comment._exists]":                 "_exists is reserved",
		"identity: {me.id: sub}\nauthors: [me.name]": "line 2: authors: me is not stored in the document",
		preset + "authors: [text.contnet]":           `line 2: authors: text has no field "contnet", did you mean content?`,
		preset + "authors: [layer.locked]":           "must have the type string",
		preset + "authors: [user.name]":              "for names in presence, use identity",
		"\nschema: gone.json":                        `gone.json" cannot be read: `,
		"schema: .":                                  "is not a file",
		"schema:\n  components:\n    a: {b: 1}":      `line 3: unknown key "b"`,
	} {
		if _, err := load(t, text, noteSchema); err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "rules.yaml") {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}

func TestMistakesInASchemaNameItsOwnLine(t *testing.T) {
	for _, c := range []struct{ old, new, want string }{
		{`"ref"`, `"reff"`, `line 3: the field note.parent has the unknown type "reff", did you mean ref?`},
		{`"float32"`, `"float"`, `line 3: the field note.x has the btype "float", but needs one such as`},
		{`"ref"`, `"tuple"`, "line 3: the field note.parent is a list that lacks"},
		{`"ref"`, `"string", "maxLength": "9"`, "line 3: the field note.parent has the wrong kind of value for maxLength"},
		{`"ref"`, `"string", "maxLenght": 9`, "did you mean maxLength?"},
		{`{"type": "ref"}`, `null`, "line 3: the field note.parent must be a definition"},
		{`"document"`, `"documnet"`, "line 2: sync cannot be"},
		{`["v1"]`, `["v1",]`, "is not JSON: line 2"},
		{`"components"`, `"component"`, "line 1: unknown key"},
		{noteSchema, "{}", "has no components"},
		{noteSchema, "", "is not JSON"},
	} {
		_, err := load(t, "schema: schema.json", strings.Replace(noteSchema, c.old, c.new, 1))
		if err == nil || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), "schema.json") {
			t.Errorf("%s: %v, want %s", c.new, err, c.want)
		}
	}
}

func TestIneffectiveRulesLoadWithAWarning(t *testing.T) {
	const preset, role = "extends: woven-canvas\n", "roles: {a: {change: all, components: "
	for text, want := range map[string]string{
		"{}":                                               "the rules are empty",
		"# extends: woven-canvas\nmode: enforce":           "the rules are empty",
		preset + "identity:":                               "line 2: identity has no value",
		preset + "html: []":                                "the preset's list still holds",
		`html: ["*.content"]`:                              `line 1: html: "*.content" is taken as the name of one field`,
		`urls: [embed.*]`:                                  "there are no patterns",
		preset + "locks: {field: layer.hidden}":            "line 2: locks have no effect without roles",
		preset + "allowHtml: [latex]":                      "line 2: allowHtml: latex is taken as an element",
		preset + "allowHtml: [<latex>, my-formula, mfrac]": "",
		"allowHtml: data-id":                               "no field is cleaned",
		role + "all}}":                                     "remove the key to allow all",
		role + "['*']}}":                                   "remove the key to allow all",
		preset + role + "[text.content]}}":                 "list each component",
		preset + role + "[penStrok]}}":                     "did you mean penStroke?",
		preset + role + "[held]}}":                         "held is presence",
		"roles: {a: {unlock: true}}":                       "the role a only reads",
		"roles: {a: {change: own, onlyOwn: note}}":         "line 1: onlyOwn has no effect in the role a",
		"roles: {a: {change: all, components: note, onlyOwn: vote}}":                         "add it to components too",
		"authors: [comment.author]\nroles: {a: {change: all, onlyOwn: [comment, vote]}}":     "",
		"roles: {default: {create: true}}":                                                   `add defaultRole: "default"`,
		"schema: {components: {a: {sync: ephemeral, fields: {b: {type: ref}}}}}\ntrees: a.b": "a is presence or a singleton",
		preset + role + "[comment, reaction, textNote, note, vote, pin, text]}, viewer: }":   "",
		"html: [text.content]\nurls: []":                                                     "",
	} {
		set, err := load(t, text, "")
		if err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		if got := strings.Join(set.Warnings, "\n"); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%q: the warnings are %q, want %q", text, got, want)
		}
	}
}
