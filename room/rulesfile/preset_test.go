package rulesfile

import (
	"testing"

	"github.com/weftsync/weft/internal/engine/policy"
)

func TestSchemaKeepsThePresetsGuards(t *testing.T) {
	preset, err := load(t, "extends: woven-canvas", "")
	if err != nil {
		t.Fatal(err)
	}
	const count = "fields: {pointCount: {type: number, btype: "
	for _, c := range []struct{ name, definition, refused, accepted string }{
		{"penStroke", count + "uint32}}", `"pointCount":4097`, `"pointCount":4096`},
		{"penStroke", count + "float64}}", `"pointCount":4000000000`, `"pointCount":7`},
		{"penStroke", count + "uint8}}", `"pointCount":256`, `"pointCount":255`},
		{"elbowArrow", count + "uint32}}", `"pointCount":4e9`, `"pointCount":300`},
		{"penStroke", "fields: {pointCount: {type: string}}", `"pointCount":"4e9"`, `"pointCount":7`},
		{"penStroke", "fields: {points: {type: buffer, size: 20000, elementDef: {type: number, btype: float32}}}", `"pointCount":10001`, `"pointCount":10000`},
		{"penStroke", "sync: local", `"pointCount":4e9`, `"pointCount":7`},
		{"penStroke", "versions: [v1]", `"_version":null,"pointCount":4e9`, `"_version":null,"pointCount":7`},
		{"frame", "versions: [v1], fields: {label: {type: boolean}}", `"_version":null,"label":7`, `"_version":null,"label":"old"`},
		{"block", "fields: {mine: {type: boolean}}", `"position":null`, `"mine":true`},
		{"block", "sync: ephemeral, singleton: true, fields: {parentId: {type: boolean}, position: {type: ref}}", `"position":null`, `"parentId":"a"`},
		{"layer", "fields: {locked: {type: string}}", `"locked":"yes"`, `"locked":true`},
		{"connector", "fields: {endBlock: {type: boolean}}", `"endBlock":true`, `"endBlock":"a"`},
		{"text", "fields: {content: {type: string}}", `"content":"<img onerror=x>"`, `"content":"<p>x</p>"`},
		{"embed", "fields: {provider: {type: string}}", `"url":"javascript:x"`, `"provider":"mine"`},
	} {
		component := c.name + ": {" + c.definition + "}"
		set, err := load(t, "extends: woven-canvas\nschema: {components: {"+component+"}}", "")
		if err != nil {
			t.Fatal(err)
		}
		if summary(set) != summary(preset) {
			t.Errorf("%s leaves %s", component, summary(set))
		}
		for fields, want := range map[string]int{c.refused: 1, c.accepted: 0} {
			if found := policy.InspectPatches([]byte(`[{"e/`+c.name+`":{"_exists":true,`+fields+`}}]`), set); len(found) != want {
				t.Errorf("with %s, %s has %d violations, want %d", component, fields, len(found), want)
			}
		}
	}
}
