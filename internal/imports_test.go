package internal

import (
	"cmp"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"
)

const module = "github.com/weftsync/weft/"

// layers lists every package, from the bottom up. A package may import only those of earlier lines.
// A name that ends in a slash is the folder of the names that follow it on its line.
var layers = []string{
	"internal/ flow internal/memory/ pieces internal/observe/ histogram internal/storage/ osfile transient internal/text/ jsonvalue naming setting shorttext usertext",
	"internal/ engine/old transport/rawtcp internal/wire/ canvas envelope varint internal/testutil/ lists poll program race testrand cluster/internal/ roomkey",
	"internal/ wire memory/budget storage/filestore text/yamlfile internal/observe/ journal overload trace internal/testutil/ redistest storeserver",
	"internal/engine/rules room/protocol",
	"internal/engine/ enginetest meta patch",
	"internal/engine/ value",
	"internal/engine/ document",
	"internal/engine/ clientview policy resync reword undo internal/memory/ cost",
	"internal/engine/request",
	"internal/engine/output",
	"internal/engine internal/driver/search",
	"internal/ driver driver/pacing storage/wal storage/writebehind",
	"internal/ transport/web wire/apiv1 room/ history",
	"internal/storage",
	"room",
	"internal/testutil/hosttest room/ rulesfile webhook",
	"room/files",
	"store/archive/internal/format",
	"store/archive/internal/objects",
	"store/archive/internal/ lease rooms",
	"store/archive/internal/ backup repair",
	"store/archive",
	"store/archive/internal/bucket",
	"store/archive/internal/ azblob gcs",
	"store/storetest store/archive/archivetest store/archive/folder store/archive/postgres store/archive/s3 room/roomhttp internal/testutil/queuetest",
	"store store/archive/ internal/fixture location",

	"authz",
	"authz/internal/ authztest call",
	"authz/ apikeys jwtauth webhook",
	"internal/assembly/revoke wsconn",

	"cluster/internal/ clustertest format liveness peer schema",
	"cluster/internal/ gossip redisx replog",
	"cluster/internal/ checkpoint",
	"cluster/internal/ hookqueue lease ring",
	"cluster/internal/ redishealth",
	"cluster/internal/migrate/schema1",
	"cluster/internal/ migrate nodeenv",
	"cluster/internal/ archiver delivery edge nodeenv/envtest",
	"cluster/internal/ owner",
	"cluster",

	"internal/ assembly internal/testutil/ s3test simulator",
	".",
	"wefttest",

	"cmd/weft/ adminpage playground cmd/weft/internal/ api canary load settings",
	"cmd/weft/internal/ cli doctor transfer",
	"cmd/weft/internal/ clitest server",
	"cmd/weft/internal/ commands",
	"cmd/weft",
}

// forbiddenDeps lists what a package must not depend on, even through others, although the layers allow it.
var forbiddenDeps = map[string][]string{
	// Open links no cloud's SDK, and nothing whose import changes the process's default mux.
	".":                       {"github.com/aws/", "github.com/Azure/", "golang.org/x/oauth2", "github.com/jackc/", "go.opentelemetry.io/", "net/http/pprof", "testing"},
	"room":                    {"net"},
	"authz":                   {"github.com/golang-jwt/"},
	"store":                   {"github.com/redis/"},
	"wsconn":                  {module + "store", "github.com/redis/", "go.opentelemetry.io/"},
	"cluster":                 {module + "store", module + "authz", module + "wsconn", "go.opentelemetry.io/"},
	"cluster/internal/gossip": {"github.com/redis/"},
	"cluster/internal/replog": {"net", "github.com/redis/"},
	"cluster/internal/ring":   {"github.com/redis/"},
	"cluster/internal/owner":  {module + "cluster/internal/edge"},
}

// mayImportUpwards lists the folders of internal that build on the public packages.
var mayImportUpwards = []string{"internal/assembly", "internal/testutil/"}

// importsUpwards reports whether a package that is below the public ones depends on one of them.
func importsUpwards(name, dep string) bool {
	exempt := slices.ContainsFunc(mayImportUpwards, func(folder string) bool { return strings.HasPrefix(name, folder) })
	exempt = exempt || name == "internal/storage" && dep == module+"room/history" // an archive's abilities include its history
	return strings.HasPrefix(name, "internal/") && !exempt && !strings.HasPrefix(dep, module+"internal/")
}

func TestImports(t *testing.T) {
	layerOf := map[string]int{}
	for n, line := range layers {
		folder := ""
		for name := range strings.FieldsSeq(line) {
			if strings.HasSuffix(name, "/") {
				folder = name
			} else {
				layerOf[path.Join(module, folder, name)] = n
			}
		}
	}
	out, err := exec.CommandContext(t.Context(), "go", "list", "-f", `{{if .GoFiles}}{{.ImportPath}} {{join .Deps " "}}{{end}}`, module+"...").Output()
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	for line := range strings.Lines(string(out)) {
		fields := strings.Fields(line)
		name := cmp.Or(strings.TrimPrefix(strings.TrimPrefix(fields[0], path.Clean(module)), "/"), ".")
		layer, listed := layerOf[fields[0]]
		if !listed {
			t.Errorf("%s has no layer: add it to the list in this file", name)
			continue
		}
		found++
		for _, dep := range fields[1:] {
			if under, ours := layerOf[dep]; ours && under >= layer {
				t.Errorf("%s depends on %s, which is not in a lower layer", name, dep)
			}
			if _, ours := layerOf[dep]; ours && importsUpwards(name, dep) {
				t.Errorf("%s depends on %s, which is outside internal", name, dep)
			}
			if slices.ContainsFunc(forbiddenDeps[name], func(x string) bool { return dep == x || strings.HasSuffix(x, "/") && strings.HasPrefix(dep, x) }) {
				t.Errorf("%s must not depend on %s", name, dep)
			}
		}
	}
	if found != len(layerOf) {
		t.Errorf("the layers list %d packages, but only %d of them exist", len(layerOf), found)
	}
}
