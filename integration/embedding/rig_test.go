package embedding

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
)

const (
	appFolder = "../../docs/examples/app"
	origin    = "https://boards.example.com"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func freeAddress(t *testing.T) string {
	address, err := program.FreeAddr()
	must(t, err)
	return address
}

// inApp runs the go command in the example's folder.
func inApp(t *testing.T, env []string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir, cmd.Env = appFolder, append(os.Environ(), env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("go %q: %v\n%s", args, err, out)
	}
	return string(out)
}

func buildApp(t *testing.T) (path string) {
	path = filepath.Join(t.TempDir(), "app")
	inApp(t, nil, "build", "-o", path)
	return path
}

// node is a process of the example, which may be started again at the same addresses.
type node struct {
	*program.Process
	path, listen, admin string
	env                 []string
}

func newNode(t *testing.T, path string, env ...string) *node {
	return &node{path: path, listen: freeAddress(t), admin: freeAddress(t), env: env}
}

func startNode(t *testing.T, path string, env ...string) *node {
	t.Helper()
	n := newNode(t, path, env...)
	n.start(t)
	return n
}

func (n *node) start(t *testing.T) {
	t.Helper()
	n.launch(t)
	n.awaitReady(t)
}

func (n *node) launch(t *testing.T) {
	t.Helper()
	cmd := exec.Command(n.path)
	cmd.Dir, cmd.Env = t.TempDir(), append([]string{"LISTEN=" + n.listen, "ADMIN_LISTEN=" + n.admin, "ORIGIN=" + origin}, n.env...)
	process, err := program.Start("app", cmd)
	must(t, err)
	n.Process = process
	t.Cleanup(func() {
		if process.Kill(); t.Failed() {
			t.Logf("the log of %s:\n%s", n.listen, process.Log)
		}
	})
}

func (n *node) awaitReady(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
	defer cancel()
	must(t, n.Await(ctx, program.Ready(n.admin)))
	poll.Until(t, "the app to listen", func() bool {
		_, _, err := program.Get(ctx, "http://"+n.listen+"/login")
		return err == nil
	})
}

func (n *node) terminate(t *testing.T) {
	t.Helper()
	stopped := n.Stop(poll.Timeout)
	if code, err := n.ExitCode(t.Context()); !stopped || code != 0 || err != nil {
		t.Errorf("SIGTERM did not end the node cleanly:\n%s", n.Log)
	}
}

func (n *node) get(t *testing.T, adminPath string) (status int, text string) {
	t.Helper()
	status, text, err := program.Get(t.Context(), "http://"+n.admin+adminPath)
	must(t, err)
	return status, text
}

// hasAlertMetrics checks the metrics of the chart's alerts, except those with a prefix that belongs to another setup.
func (n *node) hasAlertMetrics(t *testing.T, others ...string) {
	t.Helper()
	alerts, err := os.ReadFile("../../helm/weft/files/alerts.yaml")
	must(t, err)
	_, metrics := n.get(t, "/metrics")
	others = append(others, "weft_rule_") // the app has no rules
	for _, name := range regexp.MustCompile(`\bweft_\w+`).FindAllString(string(alerts), -1) {
		if !strings.Contains(metrics, "\n"+name) && !slices.ContainsFunc(others, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
			t.Errorf("the metric %s is missing", name)
		}
	}
}

// user is a browser's cookie.
type user struct{ cookie string }

// post submits a form that must succeed, and returns the last part of the address that it leads to.
func (u *user) post(t *testing.T, n *node, path string, form url.Values) string {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+n.listen+path, strings.NewReader(form.Encode()))
	must(t, err)
	r.Header, r.Close = http.Header{"Content-Type": {"application/x-www-form-urlencoded"}, "Cookie": {u.cookie}}, true
	answer, err := http.DefaultTransport.RoundTrip(r)
	must(t, err)
	defer answer.Body.Close()
	if text, _ := io.ReadAll(answer.Body); answer.StatusCode != http.StatusSeeOther {
		t.Fatalf("%s: %s: %s", path, answer.Status, text)
	}
	for _, c := range answer.Cookies() {
		u.cookie = c.Name + "=" + c.Value
	}
	return filepath.Base(answer.Header.Get("Location"))
}

// enter signs a user up or logs a user in, as path says.
func enter(t *testing.T, n *node, path, name string) *user {
	t.Helper()
	u := new(user)
	u.post(t, n, path, url.Values{"name": {name}, "password": {"a long password"}})
	return u
}

func (u *user) newBoard(t *testing.T, n *node) (id string) {
	t.Helper()
	return u.post(t, n, "/boards", url.Values{"title": {"Plan"}})
}
