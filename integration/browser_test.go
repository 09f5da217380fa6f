package integration

import (
	"testing"
	"time"
)

// TestBrowser runs node/browser.test.mjs: two playground pages in headless Chromium. It saves
// images to screenshots/.
func TestBrowser(t *testing.T) {
	t.Parallel()
	if *subjectFlag != "weft" {
		t.Fatal("only weft has a playground: leave this test out with -run")
	}
	need(t, weftBinary)
	runNode(t, 4*time.Minute, []string{"CHROMIUM=" + chromium(t)}, "--test", "--test-force-exit", "--test-reporter", "spec", "browser.test.mjs")
}

// TestDraft runs node/draft.test.mjs: concurrent typing in one note loses no characters.
func TestDraft(t *testing.T) {
	t.Parallel()
	runNode(t, time.Minute, nil, "--test", "--test-reporter", "spec", "draft.test.mjs")
}
