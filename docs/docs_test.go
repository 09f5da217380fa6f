// Package docs_test checks the repository's Markdown files.
package docs_test

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/weftsync/weft/internal/testutil/race"
)

var (
	repository = os.DirFS("..")

	codeBlock   = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	codeSpan    = regexp.MustCompile("`[^`\n]*`")
	link        = regexp.MustCompile(`(?m)\]\(([^)\s]+)\)|^\[[^\]]+\]: +(\S+)`)
	address     = regexp.MustCompile(`\b(docs/[\w/-]+\.md)(?:#([\w-]+))?`)
	heading     = regexp.MustCompile(`(?m)^#+ +(.*)$`)
	punctuation = regexp.MustCompile(`[^\pL\pN _-]`)
)

func read(t *testing.T, files fs.FS, name string) string {
	t.Helper()
	text, err := fs.ReadFile(files, name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// anchors returns the ids that GitHub gives to a page's headings.
func anchors(page string) (ids []string) {
	seen := map[string]int{}
	for _, m := range heading.FindAllStringSubmatch(codeBlock.ReplaceAllString(page, ""), -1) {
		id := strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-")
		if seen[id]++; seen[id] > 1 {
			id = fmt.Sprint(id, "-", seen[id]-1)
		}
		ids = append(ids, id)
	}
	return ids
}

// exists reports whether there is such a file, and whether it has the anchor, if one is given.
func exists(t *testing.T, files fs.FS, file, anchor string) bool {
	t.Helper()
	if _, err := fs.Stat(files, file); err != nil {
		return false
	}
	return anchor == "" || slices.Contains(anchors(read(t, files, file)), anchor)
}

// brokenAddresses returns the addresses of the manual in any text, such as a message, that lead nowhere.
func brokenAddresses(t *testing.T, files fs.FS, text string) (broken []string) {
	t.Helper()
	text = strings.ReplaceAll(text, "{{ .runbook }}", "docs/alerts.md") // the chart's default
	for _, m := range address.FindAllStringSubmatch(text, -1) {
		if !exists(t, files, m[1], m[2]) {
			broken = append(broken, m[0])
		}
	}
	return broken
}

// brokenLinks returns the relative links of a page that lead to no file or to no heading.
func brokenLinks(t *testing.T, files fs.FS, page string) (broken []string) {
	t.Helper()
	prose := codeSpan.ReplaceAllString(codeBlock.ReplaceAllString(read(t, files, page), ""), "")
	for _, m := range link.FindAllStringSubmatch(prose, -1) {
		target := m[1] + m[2]
		if strings.Contains(target, ":") {
			continue
		}
		name, anchor, _ := strings.Cut(target, "#")
		file := page
		if name != "" {
			file = path.Join(path.Dir(page), name)
		}
		if !exists(t, files, file, anchor) {
			broken = append(broken, target)
		}
	}
	return broken
}

// isSource reports whether a file may name the manual. This file is left out, because its addresses are made up.
func isSource(name string) bool {
	if name == "docs/docs_test.go" {
		return false
	}
	extensions := []string{".go", ".ts", ".js", ".mjs", ".html", ".md", ".yaml", ".yml", ".sh", ".mk"}
	return name == "Makefile" || strings.HasPrefix(name, "helm/") || slices.Contains(extensions, path.Ext(name))
}

func TestLinksResolve(t *testing.T) {
	race.Skip(t)
	err := fs.WalkDir(repository, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains([]string{".git", "bin", "dist", "node_modules"}, entry.Name()):
			return fs.SkipDir
		case path.Ext(name) == ".md":
			for _, target := range brokenLinks(t, repository, name) {
				t.Errorf("%s: the link to %s is broken", name, target)
			}
		}
		if entry.Type().IsRegular() && isSource(name) {
			for _, target := range brokenAddresses(t, repository, read(t, repository, name)) {
				t.Errorf("%s: the address %s leads nowhere", name, target)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestBrokenAddressesAreFound(t *testing.T) {
	files := fstest.MapFS{"docs/alerts.md": {Data: []byte("# Top\n")}}
	text := "see docs/alerts.md#top. See docs/alerts.md#end, https://example.com/docs/old/a.md or '{{ .runbook }}#gone'"
	want := []string{"docs/alerts.md#end", "docs/old/a.md", "docs/alerts.md#gone"}
	if got := brokenAddresses(t, files, text); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestBrokenLinksAreFound(t *testing.T) {
	files := fstest.MapFS{
		"b.md": {Data: []byte("# What's `new`\n## Twice\n## Twice\n```\n# comment\n```\n")},
		"docs/a.md": {Data: []byte("# Top\n[x](#top) [x](../b.md#whats-new) [x](../b.md#twice-1) [x](https://example.com) `[x](code)`\n" +
			"[x](b.md) [x](#bottom) [x](../b.md#comment)\n[x]: gone.md\n")},
	}
	want := []string{"b.md", "#bottom", "../b.md#comment", "gone.md"}
	if got := brokenLinks(t, files, "docs/a.md"); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestEveryPageIsListed(t *testing.T) {
	for index, pattern := range map[string]string{"docs/README.md": "docs/*.md", "docs/reference/README.md": "docs/reference/*.md"} {
		list := read(t, repository, index)
		pages, err := fs.Glob(repository, pattern)
		if err != nil || len(pages) == 0 {
			t.Fatalf("%d pages, error %v", len(pages), err)
		}
		for _, page := range pages {
			if page == index {
				continue
			}
			if !strings.Contains(list, "]("+strings.TrimPrefix(page, path.Dir(index)+"/")+")") {
				t.Errorf("%s does not link to %s", index, page)
			}
		}
	}
}

func TestHeadlineFiguresMatchTheBenchmarks(t *testing.T) {
	_, section, _ := strings.Cut(read(t, repository, "README.md"), "## Headline figures")
	section, _, _ = strings.Cut(section, "\n## ")
	figures := regexp.MustCompile(`\d+(\.\d+)?( (µs|ms|s|KiB|MiB)\b)?`).FindAllString(section, -1)
	if len(figures) == 0 {
		t.Fatal("the README has no headline figures")
	}
	benchmarks := read(t, repository, "docs/reference/benchmarks.md")
	for _, figure := range figures {
		if !strings.Contains(benchmarks, " "+figure) {
			t.Errorf("the README says %s, and docs/reference/benchmarks.md does not", figure)
		}
	}
}

// The chart, the image that it names and the changelog are on their way to the same release.
func TestVersionsAgree(t *testing.T) {
	release := regexp.MustCompile(`(?m)^## \D*(\d+\.\d+)`).FindStringSubmatch(read(t, repository, "CHANGELOG.md"))
	if release == nil {
		t.Fatal("the changelog names no release")
	}
	chart := read(t, repository, "helm/weft/Chart.yaml")
	for _, line := range []string{"version: ", "appVersion: v"} {
		if !strings.Contains(chart, "\n"+line+release[1]+".") {
			t.Errorf("the changelog begins with %s, and Chart.yaml lacks %q", release[1], line+release[1])
		}
	}
}
