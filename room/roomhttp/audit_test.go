package roomhttp

import (
	"strings"
	"testing"
)

func TestDryRunIsNotLoggedAsAWrite(t *testing.T) {
	var log strings.Builder
	p := startPast(t, func(c *Config) { c.Logger = textLog(&log) })
	p.post("restore", `{"at":"ADA","dryRun":true}`).is(200, `"*"`)
	p.post("revert", `{"from":"ADA","subject":"bob","dryRun":true}`).is(200, `"*"`)
	p.post("restore", `{"at":"ADA"}`).is(200, `"*"`)
	p.do("POST", "/v1/rules/preview", `{"timestamp":1,"state":{}}`) // for the dry run of an import
	p.server.Close()                                                // the line is written after the response
	for line, want := range map[string]int{
		`"API dry run" operation=restoreRoom`:         1,
		`"API dry run" operation=revertChanges`:       1,
		`"API dry run" operation=previewRepair`:       1,
		`"API write request" operation=restoreRoom`:   1,
		`"API write request" operation=revertChanges`: 0,
	} {
		if got := strings.Count(log.String(), line); got != want {
			t.Errorf("the log has %s %d times, want %d:\n%s", line, got, want, &log)
		}
	}
}
