package roomhttp

import (
	"net/http"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/engine/rules"
)

func startMigrated(t *testing.T, report bool) *fixture {
	t.Helper()
	fields := map[string]rules.Def{"width": {Type: "number", Btype: "float64"}}
	x := startRuled(t, rules.New(rules.Config{Logged: rules.Logged{Report: report}, Schema: map[string]rules.Component{
		"N":      {Sync: "document", Versions: []string{"cm", "mm"}, Fields: fields},
		"Page":   {Sync: "document", Versions: []string{"cm", "mm"}, Fields: fields, Singleton: true},
		"Cursor": {Sync: "ephemeral", Versions: []string{"cm", "mm"}, Fields: fields},
		"Plain":  {Sync: "document", Fields: fields},
	}}))
	x.create("r")
	return x
}

const (
	unversionedPatch = `{"documentPatches":[{"a/N":{"_exists":true,"width":900}}]}`
	unversionedRoom  = `{"timestamp":1,"state":{"a/N":{"_exists":true,"width":900}}}`
)

func TestBackendMustNameTheVersionOfWhatItCreates(t *testing.T) {
	x := startMigrated(t, false)
	before := x.get(doc).body
	for _, a := range []*answer{
		x.do("PATCH", doc, unversionedPatch),
		x.do("PATCH", doc, `{"documentPatches":[{"SINGLETON/Page":{"_exists":true}}]}`),
		x.do("PATCH", doc, `{"documentPatches":[{"SINGLETON/Page":{"width":900}}]}`), // which creates it
		x.do("PATCH", doc, `[{"op":"add","path":"/a~1N","value":{"width":900}}]`, "Content-Type", jsonPatch),
		x.do("PUT", "/v1/rooms/s", unversionedRoom),
		x.do("PUT", "/v1/rooms/s", `{"timestamp":1,"state":{"a/N":{"width":900}}}`),
		x.do("PUT", "/v1/rooms/r/presence/robot", `{"ephemeralPatches":[{"robot/Cursor":{"_exists":true}}]}`),
	} {
		a.lists(http.StatusUnprocessableEntity, "violations", `[{"key":"*","field":"_version","rule":"version","problem":"*","example":"mm"}]`)
		if detail, _, _ := strings.Cut(a.body, `"violations"`); !strings.Contains(detail, "cm, mm") {
			t.Errorf("%s does not name the versions", detail)
		}
	}
	if x.get(doc).body != before {
		t.Error("a refused write has changed the room")
	}
	x.do("PATCH", doc, `{"documentPatches":[{"a/N":{"_exists":true,"_version":null},"b/N":{"_exists":true,"_version":"mm"},"c/Plain":{"_exists":true}}]}`).is(200, `"*"`)
	x.do("PATCH", doc, `{"documentPatches":[{"SINGLETON/Page":{"_version":"mm","width":2}},{"SINGLETON/Page":{"width":3}}]}`).is(200, `"*"`)
	x.do("PATCH", doc, `{"documentPatches":[{"a/N":{"_exists":false},"b/N":{"width":1},"SINGLETON/Page":{"width":1}}]}`).is(200, `"*"`)
	startMigrated(t, true).do("PATCH", doc, unversionedPatch).is(200, `"*"`)
}

func TestStoredComponentsNeedNoVersion(t *testing.T) {
	x := startMigrated(t, false)
	x.do("PUT", "/v1/rooms/imported?repair=true", unversionedRoom).lists(http.StatusCreated, "repairs", "")
	x.do("PUT", "/v1/rooms/exported", x.get("/v1/rooms/imported/document").body).is(http.StatusCreated, `"*"`)
	x.do("POST", "/v1/rooms/imported/copy", `{"to":"copied"}`).lists(http.StatusCreated, "repairs", "")
	x.do("POST", "/v1/rooms/r/restore", `{"document":`+unversionedRoom+`}`).lists(http.StatusOK, "repairs", "")
	for _, id := range []string{"imported", "exported", "copied", "r"} {
		x.get("/v1/rooms/"+id+"/entities/a").lists(http.StatusOK, "components", `{"N":{"width":900}}`)
		if body := x.get("/v1/rooms/" + id + "/check").body; strings.Contains(body, "_version") {
			t.Errorf("the check of %s finds %s", id, body)
		}
	}
}
