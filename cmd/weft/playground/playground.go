// Package playground is Weft's whiteboard: a page on which everyone who opens the same link draws
// together. It uses the published canvas-store client.
//
// The page's sources are in this directory (index.html, src) and are built with
//
//	npm ci && npm run build
//
// into the dist folder, which is embedded here. The build output is not committed. A weft built
// without it serves a page that says how to connect a client. [Handler] is the only entry point.
package playground

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"errors"
	"fmt"
	"html"
	"io"
	"io/fs"
	"net/http"
	"path"
	"strings"
	"time"
)

//go:embed all:dist
var embedded embed.FS

// indexFile is the page; without it there is no build.
const indexFile = "index.html"

// pagePolicy allows only the page's own resources. Sockets may connect anywhere, because tests can
// point the page at another server. So may HTTP requests, which the page uses to tell a refusal
// from an unreachable server.
const pagePolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; " +
	"connect-src 'self' ws: wss: http: https:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// missingPolicy is the policy for missingPage.
const missingPolicy = "default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// contentTypes covers the file types in a build. The system's MIME table is not used because it
// varies between machines, and a wrong type for a script leaves the page blank.
var contentTypes = map[string]string{
	".css":  "text/css; charset=utf-8",
	".html": "text/html; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".md":   "text/plain; charset=utf-8",
	".svg":  "image/svg+xml",
	".txt":  "text/plain; charset=utf-8",
}

// Handler serves the playground built into this binary: the page at "/" and its assets next to it.
// Other paths get 404, and methods other than GET and HEAD get 405. Files carry an ETag and are
// revalidated on each use, so browsers never load a stale page from a new weft.
//
// Without a build, "/" responds with 503 and a page that says how to connect a client.
//
// The handler is safe for concurrent use.
func Handler() http.Handler {
	dist, err := fs.Sub(embedded, "dist")
	if err != nil {
		return http.HandlerFunc(serveMissing)
	}
	handler, err := newHandler(dist)
	if err != nil {
		return http.HandlerFunc(serveMissing)
	}
	return handler
}

// errNotBuilt says that a folder holds no build of the page.
var errNotBuilt = errors.New("playground is not built")

// file is one file of the build, ready to be sent.
type file struct {
	body        []byte
	contentType string
	etag        string
}

// newHandler serves the build in dist, reading all files up front. It returns errNotBuilt if dist
// has no page.
func newHandler(dist fs.FS) (http.Handler, error) {
	files := make(map[string]file)
	err := fs.WalkDir(dist, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		contentType, ok := contentTypes[path.Ext(name)]
		if !ok {
			contentType = "application/octet-stream"
		}
		body, err := fs.ReadFile(dist, name)
		if err != nil {
			return err
		}
		sum := sha256.Sum256(body)
		files["/"+name] = file{body: body, contentType: contentType, etag: `"` + hex.EncodeToString(sum[:12]) + `"`}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read playground: %w", err)
	}
	index, ok := files["/"+indexFile]
	if !ok {
		return nil, errNotBuilt
	}
	files["/"] = index
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !readOnly(w, r) {
			return
		}
		f, ok := files[r.URL.Path]
		if !ok {
			http.NotFound(w, r)
			return
		}
		header := w.Header()
		secure(header, pagePolicy)
		header.Set("Content-Type", f.contentType)
		header.Set("Cache-Control", "no-cache")
		header.Set("ETag", f.etag)
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(f.body))
	}), nil
}

// serveMissing handles requests when the playground was not built.
func serveMissing(w http.ResponseWriter, r *http.Request) {
	if !readOnly(w, r) {
		return
	}
	if r.URL.Path != "/" {
		http.NotFound(w, r)
		return
	}
	header := w.Header()
	secure(header, missingPolicy)
	header.Set("Content-Type", contentTypes[".html"])
	header.Set("Cache-Control", "no-store")
	w.WriteHeader(http.StatusServiceUnavailable)
	if r.Method == http.MethodGet {
		page := strings.Replace(missingPage, "{server}", "ws://"+html.EscapeString(r.Host), 1)
		_, _ = io.WriteString(w, page) // a client that left does not need it
	}
}

// readOnly rejects methods other than GET and HEAD, and reports whether to continue.
func readOnly(w http.ResponseWriter, r *http.Request) bool {
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		return true
	}
	w.Header().Set("Allow", "GET, HEAD")
	http.Error(w, "method not allowed", http.StatusMethodNotAllowed)
	return false
}

// secure sets the security headers for pages and their assets. The URL may hold a token, so it is
// never sent as a referrer.
func secure(header http.Header, policy string) {
	header.Set("Content-Security-Policy", policy)
	header.Set("X-Content-Type-Options", "nosniff")
	header.Set("Referrer-Policy", "no-referrer")
}
