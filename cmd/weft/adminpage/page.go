// Package adminpage serves the on-call page, a live view of nodes, rooms and people. The page is
// index.html, which gets all its data from the HTTP API at the same address. A room's timeline, its moderation and the
// panel of the rules are in src. `make build` bundles them into dist with the playground's tools; without that,
// the page says that the timeline is missing. [Handler] is the only entry point.
package adminpage

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"net/http"
	"slices"
	"time"
)

//go:embed index.html
var index []byte

//go:embed dist
var dist embed.FS

var page = withTimeline()

// withTimeline returns index.html with the timeline's script after its own, if that was built.
func withTimeline() []byte {
	script, err := dist.ReadFile("dist/timeline.js")
	if err != nil {
		return index
	}
	return bytes.Replace(index, []byte("</body>"), slices.Concat([]byte("<script>"), script, []byte("</script>\n</body>")), 1)
}

// policy allows the page to run only its own scripts, so displayed data cannot inject code, and to
// contact only its own server.
var policy = "default-src 'none'; script-src" + hashesOf("script") + "; style-src" + hashesOf("style") + "; img-src data:; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// hashesOf returns the CSP hash sources of the page's elements with this name, each after a space.
func hashesOf(element string) (sources string) {
	for _, rest := range bytes.Split(page, []byte("<"+element+">"))[1:] {
		text, _, _ := bytes.Cut(rest, []byte("</"+element+">"))
		sum := sha256.Sum256(text)
		sources += " 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
	}
	return sources
}

// Handler serves the page, whatever the path. It holds no secret, so it needs no key: the page asks for one if the API does.
func Handler() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			w.Header().Set("Allow", "GET, HEAD")
			http.Error(w, "method not allowed", http.StatusMethodNotAllowed)
			return
		}
		header := w.Header()
		header.Set("Content-Security-Policy", policy)
		header.Set("Content-Type", "text/html; charset=utf-8")
		header.Set("X-Content-Type-Options", "nosniff")
		header.Set("Referrer-Policy", "no-referrer")
		header.Set("Cache-Control", "no-cache")
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(page))
	})
}
