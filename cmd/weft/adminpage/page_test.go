package adminpage

import (
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
)

func get(method string) *http.Response {
	w := httptest.NewRecorder()
	Handler().ServeHTTP(w, httptest.NewRequest(method, "/", nil))
	return w.Result()
}

func TestPolicyAllowsOnlyOwnScripts(t *testing.T) {
	policy := get(http.MethodGet).Header.Get("Content-Security-Policy")
	if !strings.HasPrefix(policy, "default-src 'none';") || strings.Contains(policy, "unsafe") || strings.Count(policy, "'sha256-") != 2 {
		t.Errorf("the policy is %s", policy)
	}
	for _, tag := range []string{"<script", "</script", "<style", "</style"} {
		if n := strings.Count(page().html, tag); n != 1 {
			t.Errorf("found %s %d times, but the policy allows one", tag, n)
		}
	}
	// Patterns that could make the page run or load untrusted content. Do not rely on the browser
	// to block them.
	for _, no := range []string{`\b(inner|outer)HTML\b`, `insertAdjacentHTML`, `document\.write`, `\beval\(`, `\sstyle="`, `\son[a-z]+="`, `(src|href)="(https?:)?//`, `@import\s*(url|["'])`} {
		if found := regexp.MustCompile(no).FindString(page().html); found != "" {
			t.Errorf("the page has %s", found)
		}
	}
}

func TestPageIsReadOnly(t *testing.T) {
	if r := get(http.MethodPost); r.StatusCode != http.StatusMethodNotAllowed || r.Header.Get("Allow") == "" {
		t.Errorf("POST: %s", r.Status)
	}
	if r := get(http.MethodHead); r.StatusCode != http.StatusOK {
		t.Errorf("HEAD: %s", r.Status)
	}
}

func TestBundleHasEveryModule(t *testing.T) {
	script := bundle("src/main.js")
	if line := regexp.MustCompile(`(?m)^(import|export)\b.*`).FindString(script); line != "" {
		t.Errorf("bundle.go does not know the form of %q", line)
	}
	for _, pattern := range []string{"src/*.js", "src/*/*.js"} {
		names, _ := fs.Glob(sources, pattern)
		for _, name := range names {
			defined := strings.Index(script, fmt.Sprintf("\nmodules[%q] =", name))
			if defined < 0 || strings.Contains(script[:defined], fmt.Sprintf("= modules[%q]", name)) {
				t.Errorf("%s is unused, or part of a cycle of imports", name)
			}
		}
	}
}
