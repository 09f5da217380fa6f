package adminpage

import (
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
	want := map[string]int{"script": 1, "style": 1}
	if _, err := dist.ReadFile("dist/timeline.js"); err == nil {
		want["script"]++
	}
	if !strings.HasPrefix(policy, "default-src 'none';") || strings.Contains(policy, "unsafe") || strings.Count(policy, "'sha256-") != want["script"]+want["style"] {
		t.Errorf("the policy is %s", policy)
	}
	for element, allowed := range want {
		if n := strings.Count(string(page), "<"+element); n != allowed {
			t.Errorf("found %d <%s tags, but the policy allows %d", n, element, allowed)
		}
	}
	// Patterns that could make the page run or load untrusted content. Do not rely on the browser
	// to block them.
	for _, no := range []string{`\b(inner|outer)HTML\b`, `insertAdjacentHTML`, `document\.write`, `\beval\(`, `\sstyle="`, `\son[a-z]+="`, `(src|href)="(https?:)?//`, `@import`} {
		if found := regexp.MustCompile(no).Find(page); found != nil {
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
