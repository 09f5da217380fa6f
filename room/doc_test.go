package room

import (
	"os/exec"
	"reflect"
	"regexp"
	"testing"
)

// The documentation of an alias does not show its fields, so its comment has to.
func TestAliasesDocumentTheirFields(t *testing.T) {
	all, err := exec.Command("go", "doc", "-all", ".").Output()
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range []any{
		Ban{}, DocumentPatch{}, Forgotten{}, Grant{}, Info{}, Limits{}, Notice{}, Restored{}, SessionInfo{}, TokenRefresh{}, Written{},
	} {
		alias := reflect.TypeOf(v)
		comment := regexp.MustCompile(`(?m)^type ` + alias.Name() + ` = .*\n((?: .*\n|\n)*)`).FindSubmatch(all)
		if comment == nil {
			t.Fatalf("%s is not documented as an alias", alias.Name())
		}
		for field := range alias.Fields() {
			if !regexp.MustCompile(`\b` + field.Name + `\b`).Match(comment[1]) {
				t.Errorf("the comment on %s lacks the field %s", alias.Name(), field.Name)
			}
		}
	}
}
