package integration

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/internal/testutil/program"
)

// waitTimeout bounds every wait in these tests. It is long because the machine may be busy. Only a
// failing test waits this long.
const waitTimeout = 20 * time.Second

func TestMain(m *testing.M) {
	flag.Parse()
	code := m.Run()
	if err := writeReport(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	if builtDir != "" {
		_ = os.RemoveAll(builtDir)
	}
	os.Exit(code)
}

var (
	builtDir string

	weftBinary = sync.OnceValues(func() (path string, err error) {
		if builtDir, err = os.MkdirTemp("", "weft-integration-"); err != nil {
			return "", err
		}
		return program.Weft(builtDir)
	})

	node = sync.OnceValues(func() (string, error) {
		path, err := exec.LookPath("node")
		if err != nil {
			return "", errors.New("node is not on the PATH: install Node 26 or later, then run `make test-deps`")
		}
		if _, err := os.Stat("node/node_modules/@woven-ecs/canvas-store-server"); err != nil {
			return "", errors.New("the npm packages in integration/node are not installed: run `make test-deps`")
		}
		return path, nil
	})
)

// chromium returns the browser's path. CHROMIUM may name one.
func chromium(t testing.TB) string {
	t.Helper()
	return local.Need(t, cmp.Or(os.Getenv("CHROMIUM"), "chromium"), "chromium-browser", "google-chrome")
}

// need returns a tool's path, or fails the test with installation instructions.
func need(t testing.TB, tool func() (string, error)) string {
	t.Helper()
	path, err := tool()
	if err != nil {
		t.Fatal(err)
	}
	return path
}
