package tools

import (
	"bufio"
	"context"
	"errors"
	"html"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
)

// published is the version under which the checkout is offered. It is always the same, so that Go's
// build cache serves later runs.
const published = "v1.2.3"

// Once the module is published, Weft can be installed and embedded without a checkout.
func TestWithoutACheckout(t *testing.T) {
	if testing.Short() {
		t.Skip("it compiles Weft")
	}
	env := publish(t)
	t.Run("go install", func(t *testing.T) { testGoInstall(t, env) })
	t.Run("embedding", func(t *testing.T) { testEmbedding(t, env) })
}

func testGoInstall(t *testing.T, env []string) {
	dir := t.TempDir()
	shell(t, dir, append(env, "GOBIN="+dir), "go install github.com/weftsync/weft/cmd/weft@latest")
	weft := filepath.Join(dir, "weft")
	if said := output(t, exec.Command(weft, "--version")); !strings.HasPrefix(said, "weft "+published+", go") {
		t.Errorf("weft --version says %q", said)
	}
	_, ready := start(t, dir, `"msg":"ready`, weft, "serve", "--dev", "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0", "--log-format", "json")
	page, admin := get(t, find(t, `"listen":"(.*?)"`, ready)), find(t, `"admin":"(.*?)"`, ready)
	if advice := regexp.MustCompile(`(<code>|<pre>)make .*`).FindString(page + get(t, admin)); advice != "" {
		t.Errorf("a page advises %s", advice)
	}

	// The playground depends on the packages that the page says to install.
	packages, err := filepath.Abs(root + "/cmd/weft/playground/node_modules")
	if err == nil {
		err = os.Symlink(packages, filepath.Join(dir, "node_modules"))
	}
	if err != nil {
		t.Fatal(err)
	}
	write(t, dir, "client.mjs", html.UnescapeString(find(t, `(?s)<pre id="client">(.*?)</pre>`, page))+"\nconsole.error('drawn')\n")
	start(t, dir, "drawn", "node", "client.mjs")
	deadline := time.Now().Add(time.Minute)
	for tick := time.Tick(50 * time.Millisecond); !strings.Contains(get(t, admin+"/v1/rooms/my-room/document"), `"Hello"`); {
		if (<-tick).After(deadline) {
			t.Fatal("the note of the page's client did not arrive")
		}
	}
}

func testEmbedding(t *testing.T, env []string) {
	dir, page := filepath.Join(t.TempDir(), "canvas"), string(read(t, root+"/docs/embedding.md"))
	checkout, err := filepath.Abs(root)
	if err := errors.Join(err, os.Mkdir(dir, 0o700), os.Symlink(checkout, filepath.Join(dir, "..", "weft"))); err != nil {
		t.Fatal(err)
	}
	write(t, dir, "main.go", find(t, "(?s)```go\n(.*?)```", page))
	shell(t, dir, env, find(t, "(?s)```\n(go mod init.*?)```", page))
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for _, run := range []struct{ send, await string }{
		{`{"type":"patch","messageId":"1","documentPatches":[{"a/Note":{"_exists":true,"text":"Last words"}}]}`, `"type":"ack"`},
		{`{"type":"reconnect","protocolVersion":2,"lastTimestamp":0}`, "Last words"},
	} {
		server, ready := start(t, dir, "ws://", filepath.Join(dir, "canvas"), "-listen", "127.0.0.1:0")
		socket, _, err := websocket.Dial(ctx, find(t, `(ws://\S+)`, ready)+"/?roomId=sketch&clientId=ada&token=any", nil)
		if err == nil {
			err = socket.Write(ctx, websocket.MessageText, []byte(run.send))
		}
		for message := []byte(nil); err == nil && !strings.Contains(string(message), run.await); {
			_, message, err = socket.Read(ctx)
		}
		if err != nil {
			t.Fatalf("waiting for %s: %v", run.await, err)
		}
		if err := server.Process.Signal(os.Interrupt); err != nil {
			t.Fatal(err)
		}
		for err == nil {
			_, _, err = socket.Read(ctx)
		}
		if websocket.CloseStatus(err) != websocket.StatusServiceRestart {
			t.Errorf("the socket ended with %v", err)
		}
		if err := server.Wait(); err != nil {
			t.Fatalf("after Ctrl-C: %v", err)
		}
	}
}

// publish tags a copy of the source in a new git repository, and returns an environment in which Go
// finds Weft there. It has its own module cache, so that the made-up version stays out of the user's,
// which supplies the dependencies.
func publish(t *testing.T) []string {
	t.Helper()
	source, home := copyOfSource(t), t.TempDir()
	write(t, home, "gitconfig", `[user]
	name = Test
	email = test@example.com
[url "file://`+source+`"]
	insteadOf = https://github.com/weftsync/weft
[protocol]
	allow = never
[protocol "file"]
	allow = always
`)
	goEnv := func(name string) string { return strings.TrimSpace(output(t, exec.Command("go", "env", name))) }
	env := append(os.Environ(), "GIT_CONFIG_GLOBAL="+filepath.Join(home, "gitconfig"),
		"GOPRIVATE=github.com/weftsync", "GOSUMDB=off", "GOWORK=off", "GOMODCACHE="+filepath.Join(home, "modules"),
		"GOPROXY=file://"+goEnv("GOMODCACHE")+"/cache/download,"+goEnv("GOPROXY"),
		"GOFLAGS=-trimpath -modcacherw -buildvcs=false", "CGO_ENABLED=0")
	shell(t, source, env, "git init -q; git add -f .; git commit -q -m Weft; git tag "+published)
	return env
}

func shell(t *testing.T, dir string, env []string, script string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
	cmd.Dir, cmd.Env = dir, env
	output(t, cmd)
}

// start runs a program until the test ends, and returns its first line of output that contains ready.
func start(t *testing.T, dir, ready string, args ...string) (_ *exec.Cmd, line string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir, cmd.Env = dir, []string{} // no setting of the user's applies
	log, err := cmd.StderrPipe()
	if cmd.Stdout = cmd.Stderr; err == nil {
		err = cmd.Start()
	}
	t.Cleanup(func() {
		cancel()
		_ = cmd.Wait() // it was killed, or has been waited for
	})
	if err != nil {
		t.Fatal(err)
	}
	for lines := bufio.NewScanner(log); lines.Scan(); t.Log(line) {
		if line = lines.Text(); strings.Contains(line, ready) {
			return cmd, line
		}
	}
	t.Fatalf("%s ended without saying %q", args[0], ready)
	return nil, ""
}

// find returns the pattern's group in its first match.
func find(t *testing.T, pattern, text string) string {
	t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if match == nil {
		t.Fatalf("%s is not in:\n%s", pattern, text)
	}
	return match[1]
}

func write(t *testing.T, dir, name, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// get returns the body at host:port/path, whatever the status.
func get(t *testing.T, address string) string {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+address, nil)
	if err != nil {
		t.Fatal(err)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(body)
}
