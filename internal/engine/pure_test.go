package engine

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The same events must give the same effects on every node, and in every replay.
func TestEngineIsPure(t *testing.T) {
	const weft = "github.com/weftsync/weft/"
	computing := []string{
		"bytes", "cmp", "crypto/sha256", "database/sql/driver", "encoding/base64", "encoding/binary", "encoding/json", "encoding/json/jsontext", "errors", "fmt",
		"hash/crc32", "io", "iter", "maps", "math", "slices", "strconv", "strings", "sync", "sync/atomic", "time", "unicode/utf16", "unicode/utf8", "unique",
		"github.com/cespare/xxhash/v2",
		"hash/maphash", // like the seeds of Go's own maps, its seed only decides where a key is kept
		weft + "internal/text/jsonvalue", weft + "internal/memory/pieces", weft + "internal/text/usertext", weft + "internal/wire",
	}
	ofTime := []string{"Duration", "Time", "UnixMicro", "Microsecond", "Second", "Minute", "Hour"}
	names := append(must(filepath.Glob("*.go")), must(filepath.Glob("*/*.go"))...)
	if !slices.Contains(names, "state.go") {
		t.Fatalf("the source is not among %q", names)
	}
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") || filepath.Dir(name) == "enginetest" {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.ImportSpec:
				if path := strings.Trim(n.Path.Value, `"`); !slices.Contains(computing, path) && !strings.HasPrefix(path, weft+"internal/engine/") {
					t.Errorf("%s imports %s", name, n.Path.Value)
				}
			case *ast.GoStmt:
				t.Errorf("%s starts a goroutine", name)
			case *ast.SelectorExpr:
				if x, ok := n.X.(*ast.Ident); ok && x.Name == "time" && !slices.Contains(ofTime, n.Sel.Name) {
					t.Errorf("%s uses time.%s", name, n.Sel.Name)
				}
			}
			return true
		})
	}
}
