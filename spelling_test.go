package weft

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/text/setting"
)

const termsFile = "internal/text/setting/setting.go"

func TestNoLibraryMessageNamesAFlag(t *testing.T) {
	const sources = `{{if and .Module .Module.Main}}{{range .GoFiles}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}{{end}}`
	list, err := exec.CommandContext(t.Context(), "go", "list", "-deps", "-f", sources, ".").Output()
	if err != nil || len(list) == 0 {
		t.Fatal("the sources cannot be listed: ", err)
	}
	flag := regexp.MustCompile(`(^|[ (])--[a-z][a-z-]+`)
	// An embedder may run the weft commands too. Only the binary waits for keys, and jwtauth has a logger of its own.
	allowed := regexp.MustCompile(`^ ?--(help|undo|release|from|to|replace|dry-run|file|cluster|auth-require-exp|auth-jwks-url)$`)
	for path := range strings.Lines(string(list)) {
		if path = strings.TrimSpace(path); path == "" || strings.HasSuffix(path, termsFile) {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			literal, ok := node.(*ast.BasicLit)
			if !ok || !strings.HasPrefix(literal.Value, `"`) {
				continue
			}
			text, _ := strconv.Unquote(literal.Value)
			for _, name := range flag.FindAllString(text, -1) {
				if !allowed.MatchString(name) {
					t.Errorf("%s names %s: name a term of internal/text/setting instead", path, name)
				}
			}
		}
	}
}

func TestOpenSpellsEveryTerm(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), termsFile, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	declared := 0
	for node := range ast.Preorder(file) {
		spec, ok := node.(*ast.ValueSpec)
		if !ok || spec.Type == nil || types.ExprString(spec.Type) != "Term" {
			continue
		}
		declared++
		term, _ := strconv.Unquote(types.ExprString(spec.Values[0]))
		if text, ok := terms[setting.Term(term)]; !ok || strings.Contains(text, "--") {
			t.Errorf("setting.%s is spelled %q: give it a spelling in spelling.go", spec.Names[0], spelling.Of(setting.Term(term)))
		}
	}
	if declared != len(terms) {
		t.Errorf("%d terms are declared, and %d are spelled", declared, len(terms))
	}
}
