package integration

import (
	"context"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// A user without root, Redis or HAProxy gets a cluster, whose drawing outlasts a kill and a restart of all nodes.
func TestMakeClusterOnAFreshMachine(t *testing.T) {
	if testing.Short() {
		t.Skip("it downloads the distribution's Redis, and needs some seconds")
	}
	local.Need(t, "apt-get")
	ctx, cancel := context.WithTimeout(t.Context(), 20*waitTimeout)
	defer cancel()
	machine := newFreshMachine(t)
	machine.addBuild(t)
	// The cluster runs in the checkout, where `weft serve` may have left its rooms.
	rooms := fstest.MapFS{".weft.lock": {}, "board.json": {Data: []byte(`{"timestamp":1,"state":{}}`)}}
	if err := os.CopyFS(filepath.Join(machine.checkout, "data"), rooms); err != nil {
		t.Fatal(err)
	}
	address := freeAddr(t)
	cluster := startMakeCluster(ctx, t, machine, "--again 1h --admin-port 0 --listen "+address)

	greeting := cluster.Log.String()
	if !strings.Contains(greeting, "Unpacking this distribution's Redis") {
		t.Error("it does not say where its Redis comes from")
	}
	if regexp.MustCompile(`(?i)warn|level=`).MatchString(greeting) || strings.Count(greeting, "\n") > 20 {
		t.Error("it starts with a warning or with a log")
	}
	if status, _, err := program.Get(ctx, "http://"+address+"/"); status != http.StatusOK {
		t.Errorf("the playground: status %d, error %v", status, err)
	}

	const stroke = `"points":[1,2,3,4]`
	ada := joinBoard(ctx, t, address, "ada") // the first socket goes to node-1
	if err := ada.Edit(ctx, "1", `[{"s1/Stroke":{"_exists":true,`+stroke+`}}]`); err != nil {
		t.Fatal(err)
	}
	cluster.kill(t, syscall.SIGKILL, "node-1 crashes")
	if err := ada.ReadUntil(ctx, "never"); ctx.Err() != nil {
		t.Fatalf("the socket of the killed node stays open: %v", err)
	}
	if err := joinBoard(ctx, t, address, "bob").ReadUntil(ctx, stroke); err != nil {
		t.Fatalf("the drawing after a kill: %v", err)
	}

	cluster.kill(t, syscall.SIGUSR1, "all nodes restart in turn")
	cluster.await(ctx, t, "node-3 is back")
	inTurn := regexp.MustCompile(`(?s)node-1 is back.*node-2 hands over.*node-2 is back.*node-3 hands over`)
	if !inTurn.MatchString(cluster.Log.String()) {
		t.Error("the nodes did not restart in turn")
	}
	if err := joinBoard(ctx, t, address, "cy").ReadUntil(ctx, stroke); err != nil {
		t.Fatalf("the drawing after a restart: %v", err)
	}

	cluster.interrupt(ctx, t)
	log, err := os.ReadFile(filepath.Join(machine.checkout, "bin/cluster-logs/node-2.log"))
	if starts := strings.Count(string(log), "msg=ready"); starts != 2 {
		t.Errorf("the log of node-2 has %d starts, want 2; error %v", starts, err)
	}
	if left, err := os.ReadDir(machine.home); err != nil || len(left) > 0 {
		t.Errorf("outside the checkout, it leaves %v; error %v", left, err)
	}
}

// Commands reach the cluster also if its port is taken, and without its first node. A Valkey serves as its Redis.
func TestMakeClusterAdminPort(t *testing.T) {
	if testing.Short() {
		t.Skip("it needs redis-server and some seconds")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*waitTimeout)
	defer cancel()
	machine := newFreshMachine(t, "apt-get")
	machine.addBuild(t)
	copyFile(t, local.Need(t, "redis-server"), filepath.Join(machine.path, "valkey-server"))
	taken := freeAddr(t)
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", taken)
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	_, port, _ := strings.Cut(taken, ":")
	cluster := startMakeCluster(ctx, t, machine, "--nodes 2 --again 1h --listen "+freeAddr(t)+" --admin-port "+port)

	variable := regexp.MustCompile(`WEFT_API_URL=\S+`).FindString(cluster.Log.String())
	if variable == "" || strings.HasSuffix(variable, taken) {
		t.Fatalf("with %s taken, it says %q", taken, variable)
	}
	listRooms := func() bool {
		cmd := exec.CommandContext(ctx, need(t, weftBinary), "rooms")
		cmd.Env = program.Environment(variable)
		return cmd.Run() == nil
	}
	poll.Within(t, waitTimeout, "weft rooms", listRooms)
	cluster.kill(t, syscall.SIGKILL, "node-1 crashes")
	cluster.await(ctx, t, "node-1 has ended")
	poll.Within(t, waitTimeout, "weft rooms without node-1", listRooms)
	cluster.interrupt(ctx, t)
}

// Where no recent Redis can be had, make stops before the build, with the command for that system.
func TestMakeClusterWithoutARedis(t *testing.T) {
	for advice, scripts := range map[string]map[string]string{
		"brew install redis":                {"uname": "echo Darwin", "redis-server": "echo Redis server v=6.0.16 bits=64"},
		"sudo apt-get install redis-server": {"uname": "echo Linux", "apt-get": "exit 100"},
	} {
		t.Run(advice, func(t *testing.T) {
			machine := newFreshMachine(t, "apt-get", "uname")
			for name, script := range scripts {
				writeProgram(t, filepath.Join(machine.path, name), []byte("#!/bin/sh\n"+script+"\n"))
			}
			out, err := machine.make(t.Context(), t, "cluster").CombinedOutput()
			if err == nil || !strings.Contains(string(out), "Run: "+advice) || !strings.Contains(string(out), ": redis] Error") {
				t.Errorf("error %v:\n%s", err, out)
			}
		})
	}
}

// macOS's make ignores .SHELLFLAGS.
func TestMakeReportsAFailedBuildWithoutShellFlags(t *testing.T) {
	machine := newFreshMachine(t)
	writeProgram(t, filepath.Join(machine.path, "failing-go"), []byte("#!/bin/sh\necho 'no such module'; exit 1\n"))
	out, err := machine.make(t.Context(), t, ".SHELLFLAGS=-c", "GO_BUILD=failing-go", "BINARY_NEEDS=", "bin/weft").CombinedOutput()
	if err == nil || !strings.Contains(string(out), "no such module") {
		t.Errorf("error %v:\n%s", err, out)
	}
}

// makeCluster is a running `make cluster`.
type makeCluster struct{ *program.Process }

func startMakeCluster(ctx context.Context, t *testing.T, m freshMachine, options string) makeCluster {
	t.Helper()
	p, err := program.Start("make cluster", m.make(ctx, t, "-o", "build", "-o", "bin/cluster", "cluster", "CLUSTER="+options))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			_ = syscall.Kill(-p.PID(), syscall.SIGKILL) // it may have ended
			t.Log(p.Log)
		}
	})
	cluster := makeCluster{p}
	cluster.await(ctx, t, "Ctrl-C stops")
	return cluster
}

func (c makeCluster) await(ctx context.Context, t *testing.T, text string) {
	t.Helper()
	if err := c.Await(ctx, func(context.Context) bool { return strings.Contains(c.Log.String(), text) }); err != nil {
		t.Fatal(err)
	}
}

// kill sends a signal to the process that the printed kill command with this comment names.
func (c makeCluster) kill(t *testing.T, signal syscall.Signal, comment string) {
	t.Helper()
	flag := map[syscall.Signal]string{syscall.SIGKILL: "-9", syscall.SIGUSR1: "-USR1"}[signal]
	printed := regexp.MustCompile("kill " + flag + ` (\d+)  # ` + comment).FindStringSubmatch(c.Log.String())
	if printed == nil {
		t.Fatalf("it prints no command with which %s", comment)
	}
	pid, _ := strconv.Atoi(printed[1]) // only digits match
	if err := syscall.Kill(pid, signal); err != nil {
		t.Fatal(err)
	}
}

// interrupt does what Ctrl-C does, and expects an end without an error.
func (c makeCluster) interrupt(ctx context.Context, t *testing.T) {
	t.Helper()
	before := len(c.Log.String())
	if err := syscall.Kill(-c.PID(), syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	if _, err := c.ExitCode(ctx); err != nil { // make ends itself with the signal
		t.Fatal(err)
	}
	if last := c.Log.String()[before:]; regexp.MustCompile(`\*\*\*|(?m)^cluster:|\| weft:`).MatchString(last) {
		t.Errorf("it ends with an error:\n%s", last)
	}
}

// joinBoard opens a socket and asks for the document. Like a page, it tries again while the cluster refuses.
func joinBoard(ctx context.Context, t *testing.T, address, client string) *canvas.Conn {
	t.Helper()
	var conn *canvas.Conn
	poll.Within(t, waitTimeout, "the socket of "+client, func() bool {
		var err error
		conn, err = canvas.DialWithRetry(ctx, canvas.URL("ws://"+address, "board", client, "any"))
		return err == nil
	})
	t.Cleanup(func() { _ = conn.CloseNow() }) // its node may be gone
	if err := conn.Send(ctx, canvas.Hello); err != nil {
		t.Fatal(err)
	}
	return conn
}
