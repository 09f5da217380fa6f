package program

import (
	"os/exec"
	"testing"
)

func TestProgramsInheritNoCollation(t *testing.T) {
	for _, name := range []string{"LANG", "LC_COLLATE", "LC_ALL"} {
		t.Setenv(name, "en_ZZ.UTF-8")
	}
	cmd := exec.CommandContext(t.Context(), Need(t, "sh"), "-c", `printf %s "${LC_ALL:-${LC_COLLATE:-$LANG}}"`) // the order of setlocale
	cmd.Env = Environment()
	if out, err := cmd.Output(); string(out) != "C" {
		t.Errorf("the collation is %q, %v", out, err)
	}
}
