package rulesfile

import (
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/policy"
	"github.com/weftsync/weft/internal/engine/rules"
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
		{"penStroke", count + "float64}}", `"pointCount":-4e9`, `"pointCount":0`},
		{"penStroke", count + "float32}}", `"pointCount":1.5`, `"pointCount":2`},
		{"elbowArrow", count + "int8}}", `"pointCount":-1`, `"pointCount":127`},
		{"penStroke", "versions: [v1], " + count + "float64}}", `"_version":null,"pointCount":-1`, `"_version":null,"pointCount":7`},
		{"penStroke", "fields: {points: {type: boolean, size: 90000}}", `"pointCount":4097`, `"pointCount":4096`},
		{"text", "fields: {content: {type: array, maxLength: 2, elementDef: {type: string}}}", `"content":["x"]`, `"content":"x"`},
		{"embed", "fields: {url: {type: ref}}", `"url":null`, `"url":"/x"`},
		{"block", "fields: {position: {type: tuple, length: 1, elementDef: {type: number, btype: float64}}}", `"position":[1]`, `"position":[1,2]`},
		{"block", "fields: {position: {type: tuple, length: 2, elementDef: {type: string}}}", `"position":["a","b"]`, `"position":[1,2]`},
		{"penStroke", count + "uint8}}", `"pointCount":256`, `"pointCount":255`},
		{"elbowArrow", count + "uint32}}", `"pointCount":4e9`, `"pointCount":300`},
		{"penStroke", "fields: {pointCount: {type: string}}", `"pointCount":"4e9"`, `"pointCount":7`},
		{"penStroke", "fields: {points: {type: buffer, size: 20000, elementDef: {type: number, btype: float32}}}", `"pointCount":10001`, `"pointCount":10000`},
		{"penStroke", "sync: local", `"pointCount":4e9`, `"pointCount":7`},
		{"penStroke", "versions: [v1]", `"_version":null,"pointCount":4e9`, `"_version":null,"pointCount":7`},
		{"frame", "versions: [v1], fields: {label: {type: boolean}}", `"_version":null,"label":7`, `"_version":null,"label":"old"`},
		{"block", "fields: {mine: {type: boolean}}", `"position":null`, `"mine":true`},
		{"block", "sync: ephemeral, singleton: true, fields: {parentId: {type: boolean}, position: {type: ref}}", `"position":null`, `"parentId":"a"`},
		{"block", "fields: {rank: {type: string, maxLength: 99, default: b1}}", `"rank":"b1"`, `"rank":"b10"`},
		{"block", "versions: [v1], fields: {rank: {type: ref}}", `"_version":null,"rank":"b1"`, `"_version":"v1","rank":"a1"`},
		{"penStroke", "", `"thickness":0`, `"thickness":0.5`},
		{"penStroke", "fields: {thickness: {type: number, btype: float64}}", `"thickness":null`, `"thickness":16`},
		{"penStroke", "fields: {points: {type: buffer, size: 9, elementDef: {type: number, btype: float64}}}", `"points":{"0":1e12}`, `"points":[-1e6,null]`},
		{"block", "", `"size":[1,1700000000000]`, `"size":[0,null],"position":[-1e9,1e-20]`},
		{"connector", "", `"endBlockUv":[-1e12,0]`, `"endBlockUv":[-0.2,1.5]`},
		{"image", "", `"crop":[0,0,1,1.5]`, `"crop":[0.25,0,1,0.5]`},
		{"image", "fields: {crop: {type: tuple, length: 4, elementDef: {type: number, btype: float64}}}", `"crop":[-1,0,1,1]`, `"crop":[0,0,1,1]`},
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
			if found, _ := policy.InspectPatches([]byte(`[{"e/`+c.name+`":{"_exists":true,`+fields+`}}]`), set); len(found) != want {
				t.Errorf("with %s, %s has %d violations, want %d", component, fields, len(found), want)
			}
		}
	}
}

func TestPresetKnowsTheCropOfAnImage(t *testing.T) {
	set, err := load(t, "extends: woven-canvas\nunknown: refuse", "")
	if err != nil {
		t.Fatal(err)
	}
	for crop, want := range map[string]int{`[0,0,1,1]`: 0, `[0.1,0.2,0.3,0.4]`: 0, `null`: 1, `"all"`: 1, `[0,0,1]`: 1, `[0,0,1,1,1]`: 1, `[0,0,2,1]`: 1} {
		if found, _ := policy.InspectPatches([]byte(`[{"e/image":{"_exists":true,"crop":`+crop+`}}]`), set); len(found) != want {
			t.Errorf("the crop %s has %d violations, want %d", crop, len(found), want)
		}
	}
	if key, name, _ := set.TiedTo(`"e/block"`, `"size"`); key+name != `"e/image""crop"` {
		t.Errorf("a size is tied to %s of %s", name, key)
	}
}

func TestOverruledSchemaLoadsWithAWarning(t *testing.T) {
	for _, c := range []struct{ component, rule, want string }{
		{"text: {fields: {content: {type: ref}}}", "trees: [text.content]", "type of text.content"},
		{"layer: {fields: {locked: {type: string}}}", "html: [layer.locked]", "must still be true or false"},
		{"color: {singleton: true}", "", "cannot move the preset's component color"},
		{"frame: {sync: ephemeral, fields: {label: {type: string}}}", "identity: {frame.label: name}", "no effect on frame.label"},
	} {
		set, err := load(t, "extends: woven-canvas\nschema: {components: {"+c.component+"}}\n"+c.rule, "")
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(set.Warnings, "\n"); !strings.Contains(got, c.want) || len(set.Identity) > 0 {
			t.Errorf("%s: the warnings are %q, want %s", c.component, got, c.want)
		}
	}
	if set, err := load(t, "extends: woven-canvas\nschema: schema.json", string(wovenCanvasSchema)); err != nil || len(set.Warnings) > 0 {
		t.Errorf("the editor's own schema gives %v, %v", set, err)
	}
}

func TestRepairsUseNoDefaultThatBreaksAGuard(t *testing.T) {
	for _, c := range []struct {
		name, field, definition, want string
		warnings                      int
	}{
		{"penStroke", "pointCount", "number, btype: uint32, default: 4000000000", `0`, 1},
		{"text", "content", "string, default: '<img onerror=x>'", `""`, 1},
		{"penStroke", "thickness", "number, btype: float32", `8`, 0},
		{"embed", "url", "string, default: 'javascript:x'", `""`, 1},
		{"text", "content", "string, default: Hello", `"Hello"`, 0},
	} {
		set, err := load(t, "extends: woven-canvas\nschema: {components: {"+c.name+": {fields: {"+c.field+": {type: "+c.definition+"}}}}}", "")
		if err != nil {
			t.Fatal(err)
		}
		found, _ := policy.InspectPatches([]byte(`[{"e/`+c.name+`":{"`+c.field+`":true}}]`), set)
		if len(found) != 1 || string(found[0].Example) != c.want || len(set.Warnings) != c.warnings {
			t.Errorf("%s gives %+v and the warnings %q, want the value %s", c.definition, found, set.Warnings, c.want)
		}
	}
}

func TestRanksAreRepairedInPlace(t *testing.T) {
	set, err := load(t, "extends: woven-canvas", "")
	if err != nil {
		t.Fatal(err)
	}
	for rank, want := range map[string]string{
		"": "", "a0": "a0", "aA4LI": "aA4LI", "Zz9x": "Zz9x", "b00": "b00",
		"b1": "b10", "a": "a0", "Y1": "Y10", "12": "Z012", "A1": "Z0A1", "a0.5": "a05", "é": "Z0",
		"zz": "yzz" + strings.Repeat("0", 23), strings.Repeat("1", 40): "Z0" + strings.Repeat("1", 34),
	} {
		m, _ := patch.Parse([]byte(`[{"e/block":{"rank":"`+rank+`"}}]`), patch.NoLimits)
		found := set.Inspect(&m.Document, false)
		rules.Repair(found)
		if got := string(m.Document.Patches[0][0].Fields[0].Value); got != `"`+want+`"` || (found == nil) != (rank == want) || set.Inspect(&m.Document, false) != nil {
			t.Errorf("%q became %s after %v, want %q", rank, got, found, want)
		}
	}
}

func TestClaimThatTheClientHasCutIsNoForgery(t *testing.T) {
	set, err := load(t, "extends: woven-canvas\nidentity: {user.userId: sub}", "")
	if err != nil {
		t.Fatal(err)
	}
	start := strings.Repeat("a", 35) // the field has 36 bytes
	for _, c := range []struct {
		claim, sent string
		forged      bool
	}{{"bcd", "b", false}, {"éd", "\uFFFD", false}, {"éd", "", false}, {"bcd", "c", true}, {"bcd", "", true}, {"b", "", true}} {
		m, _ := patch.Parse([]byte(`[{"e/user":{"userId":"`+start+c.sent+`"}}]`), patch.NoLimits)
		found := set.Identify(&m.Document, func(string) string { return start + c.claim }, false).Violations
		if got := string(m.Document.Patches[0][0].Fields[0].Value); (found != nil) != c.forged || got != `"`+start+c.claim+`"` {
			t.Errorf("%+v gives %s and %v", c, got, found)
		}
	}
}
