// Package adminpage serves the on-call page, a live view of nodes, rooms and people. The page gets all its data from the
// HTTP API at the same address. [Handler] is the only entry point.
//
// The page needs no build, so every binary has all of it. It is sent as one document, which works below any path prefix and
// never mixes the files of two releases.
//
//	index.html     the frame, with the health and the question for the key
//	markup, style  a template for each view and dialog, and the style sheets
//	src            JavaScript modules with types in comments: start with main.js and view.js
//	bundle.go      joins those modules into one script
//
// `npm run lint` in ../playground checks the modules and their types.
package adminpage

import (
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"io/fs"
	"net/http"
	"strings"
	"sync"
	"time"
)

//go:embed index.html markup style src/*.js src/*/*.js
var sources embed.FS

// document is the page with its content security policy.
type document struct{ html, policy string }

var page = sync.OnceValue(func() document {
	style, script := join("style/*.css"), bundle("src/main.js")
	parts := strings.NewReplacer(
		"<!-- style -->", "<style>"+style+"</style>",
		"<!-- markup -->", join("markup/*.html"),
		"<!-- script -->", "<script>"+script+"</script>",
	)
	// The page may run only its own script, so displayed data cannot inject code, and may contact only its own server.
	policy := "default-src 'none'; script-src " + hashOf(script) + "; style-src " + hashOf(style) + "; img-src data:; connect-src 'self'; " +
		"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"
	return document{parts.Replace(read("index.html")), policy}
})

// read returns a source with the line ends that a browser hashes, whichever the checkout has.
func read(name string) string {
	text, err := sources.ReadFile(name)
	if err != nil {
		panic(err) // the sources are embedded, so every test of the page would fail
	}
	return strings.ReplaceAll(string(text), "\r\n", "\n")
}

// join returns the sources that match a pattern, in the order of their names.
func join(pattern string) string {
	names, _ := fs.Glob(sources, pattern) // the patterns are constants
	var all strings.Builder
	for _, name := range names {
		all.WriteString(read(name))
	}
	return all.String()
}

// hashOf returns the CSP hash source of an element's text.
func hashOf(text string) string {
	sum := sha256.Sum256([]byte(text))
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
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
		header.Set("Content-Security-Policy", page().policy)
		header.Set("Content-Type", "text/html; charset=utf-8")
		header.Set("X-Content-Type-Options", "nosniff")
		header.Set("Referrer-Policy", "no-referrer")
		header.Set("Cache-Control", "no-cache")
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(page().html))
	})
}
