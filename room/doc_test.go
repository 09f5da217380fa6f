package room

import (
	"os/exec"
	"reflect"
	"regexp"
	"testing"
)

// The documentation of an alias does not show its fields or methods, so its comment has to.
func TestAliasesDocumentTheirMembers(t *testing.T) {
	all, err := exec.Command("go", "doc", "-all", ".").Output()
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range []any{
		Ban{}, DocumentPatch{}, Grant{}, Info{}, Limits{}, Notice{}, Restored{}, SessionInfo{}, TokenRefresh{},
		Change{}, ListOptions{}, NoticeKind(""), Permission(""), Snapshot{},
	} {
		alias := reflect.TypeOf(v)
		comment := regexp.MustCompile(`(?m)^type ` + alias.Name() + ` = .*\n((?: .*\n|\n)*)`).FindSubmatch(all)
		if comment == nil {
			t.Fatalf("%s is not documented as an alias", alias.Name())
		}
		var members []string
		if alias.Kind() == reflect.Struct {
			for field := range alias.Fields() {
				if field.IsExported() {
					members = append(members, field.Name)
				}
			}
		}
		for method := range reflect.PointerTo(alias).Methods() {
			members = append(members, method.Name)
		}
		for _, name := range members {
			if !regexp.MustCompile(`\b` + name + `\b`).Match(comment[1]) {
				t.Errorf("the comment on the alias room.%s must name its member %s", alias.Name(), name)
			}
		}
	}
}
