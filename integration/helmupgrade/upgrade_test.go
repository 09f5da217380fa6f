package helmupgrade

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const (
	chartDir   = "../../helm/weft"
	autoscaled = "autoscaling.enabled=true"
)

var withAPIServer = flag.Bool("apiserver", false, "run the tests that start etcd and kube-apiserver")

// Neither an upgrade nor a rollback changes the number of nodes that an autoscaler is in charge of, in either of Helm's ways to apply.
func TestReplicasAreKept(t *testing.T) {
	if !*withAPIServer {
		t.Skip("runs in make kube-test")
	}
	t.Setenv("KUBECACHEDIR", t.TempDir())
	released := releasedChart(t, "86c516a5")
	config := startAPIServer(t)

	stories := map[string]func(r *release){
		"rollback": func(r *release) {
			r.install(chartDir, autoscaled)
			r.scale(3)
			r.upgrade(chartDir, autoscaled+",image.tag=second")
			r.upgrade(chartDir, "autoscaling.external=true")
			r.scale(9)
			r.rollback(2)
			r.rollback(1)
			r.upgrade(chartDir, autoscaled)
			r.rollback(3)
		},
		"switch-on": func(r *release) {
			r.install(chartDir, "replicaCount=5")
			r.want = 5
			r.upgrade(chartDir, autoscaled)
			// Another tool's server-side apply says nothing about how Helm applies.
			r.applyAnnotation()
			r.upgrade(chartDir, autoscaled+",image.tag=second")
			r.scale(7)
			r.upgrade(chartDir, "autoscaling.external=true")
			r.scale(9)
			r.goBack(2, chartDir)
		},
		"off-and-on": func(r *release) {
			r.install(chartDir, autoscaled)
			r.want = 4
			r.upgrade(chartDir, "replicaCount=4")
			r.upgrade(chartDir, autoscaled)
		},
		"from-release": func(r *release) {
			r.install(released, autoscaled)
			r.scale(3)
			r.upgrade(chartDir, autoscaled)
			r.scale(9)
			r.rollback(1)
		},
		"to-server-side": func(r *release) {
			r.install(released, "replicaCount=3")
			r.want = 3
			r.upgrade(released, autoscaled+",image.tag=second")
			r.scale(6)
			r.keeps("upgrade", r.name, chartDir, "--reuse-values")
			r.scale(9)
			r.goBack(2, released)

			// The README's way to revisions without a count.
			r.upgrade(chartDir, autoscaled, "--server-side=true")
			r.scale(4)
			r.upgrade(chartDir, autoscaled+",image.tag=third")
			r.upgrade(chartDir, autoscaled+",image.tag=fourth")
			r.scale(9)
			r.rollback(6)

			// This takes the release back to the way of applying with which it began.
			r.run("helm", "rollback", r.name, "4")
			r.scale(8)
			r.upgrade(chartDir, autoscaled)
		},
	}
	for name, story := range stories {
		for _, serverSide := range []bool{true, false} {
			name := fmt.Sprint(name, "-server-side-", serverSide)
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				story(&release{t: t, name: name, config: config, serverSide: serverSide})
			})
		}
	}
}

// releasedChart unpacks the chart of a commit, and returns its folder.
func releasedChart(t *testing.T, commit string) string {
	t.Helper()
	dir := t.TempDir()
	archive := filepath.Join(dir, "chart.tar")
	for _, command := range [][]string{
		{"git", "-C", "../..", "archive", "--output", archive, commit, "helm/weft"},
		{"tar", "-xf", archive, "-C", dir},
	} {
		if out, err := exec.CommandContext(t.Context(), command[0], command[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("the chart of %s needs a clone with its history: %v: %s", commit, err, out)
		}
	}
	return filepath.Join(dir, "helm", "weft")
}

// release is one Helm release. After each upgrade and rollback, it checks the Deployment's replicas.
type release struct {
	t          *testing.T
	name       string
	config     string // the path of the kubeconfig
	serverSide bool   // how the install applies; later commands follow it
	want       int
}

func (r *release) run(command string, args ...string) string {
	r.t.Helper()
	cmd := exec.CommandContext(r.t.Context(), command, append(args, "--kubeconfig", r.config)...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		r.t.Fatalf("%s %q: %v\n%s", command, args, err, &stderr)
	}
	return string(out)
}

// keeps runs Helm, and checks that the Deployment then has the wanted replicas.
func (r *release) keeps(args ...string) {
	r.t.Helper()
	r.run("helm", args...)
	got := r.run("kubectl", "get", "deployment", r.name, "--output", "jsonpath={.spec.replicas}")
	if got != fmt.Sprint(r.want) {
		r.t.Fatalf("after helm %q, there are %s replicas, want %d", args, got, r.want)
	}
}

func (r *release) values(set string) string {
	return "--set=fullnameOverride=" + r.name + ",auth.existingSecret=auth,redis.existingSecret=redis," + set
}

func (r *release) install(chart, set string) {
	r.t.Helper()
	r.run("helm", "install", r.name, chart, r.values(set), fmt.Sprint("--server-side=", r.serverSide))
}

func (r *release) upgrade(chart, set string, flags ...string) {
	r.t.Helper()
	r.keeps(append([]string{"upgrade", r.name, chart, r.values(set)}, flags...)...)
}

func (r *release) rollback(revision int) {
	r.t.Helper()
	r.keeps("rollback", r.name, fmt.Sprint(revision))
}

// goBack returns to a revision that may store a count, as the chart's README says.
func (r *release) goBack(revision int, chart string) {
	r.t.Helper()
	old := r.run("helm", "get", "values", r.name, "--revision", fmt.Sprint(revision), "--output", "yaml")
	r.keeps("upgrade", r.name, chart, "--reset-values", "--values", r.file(old))
}

// scale does what an autoscaler does.
func (r *release) scale(replicas int) {
	r.t.Helper()
	r.run("kubectl", "scale", "deployment", r.name, "--replicas", fmt.Sprint(replicas))
	r.want = replicas
}

func (r *release) applyAnnotation() {
	r.t.Helper()
	patch := "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: " + r.name + ", annotations: {team: canvas}}"
	r.run("kubectl", "apply", "--server-side", "--filename", r.file(patch))
}

func (r *release) file(text string) (path string) {
	r.t.Helper()
	path = filepath.Join(r.t.TempDir(), "file.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		r.t.Fatal(err)
	}
	return path
}
