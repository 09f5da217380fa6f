package balancers

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/internal/canvas"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/testutil/storeserver"
)

// These tests run the files and commands of docs/production.md. Each machine is a temporary folder, and each address a free port
// on loopback. The tests stay the same user, serve plain HTTP, and start the programs in systemd's place.

func TestProductionGuideForOneNode(t *testing.T) {
	t.Parallel()
	public := freeAddr(t)
	m := newMachine(t, public, "127.0.0.1:8080", freeAddr(t), "127.0.0.1:8090", freeAddr(t))
	m.follow(guideSteps(t, "One node")...)
	m.stop("weft")
	m.logsNoToken()
}

func TestProductionGuideForThreeNodes(t *testing.T) {
	t.Parallel()
	db := storeserver.Postgres(t)
	public, redis := freeAddr(t), freeAddr(t)
	listen, gossip := []string{freeAddr(t), freeAddr(t), freeAddr(t)}, []string{freeAddr(t), freeAddr(t), freeAddr(t)}
	addresses := []string{"10.0.0.4:6379", redis, "10.0.0.4:5432", db.Addr, "10.0.0.4", "127.0.0.1", "10.0.0.0/24", "127.0.0.0/8"}
	for i := range 3 {
		addresses = append(addresses, fmt.Sprintf("10.0.0.%d:8080", i+1), listen[i], fmt.Sprintf("10.0.0.%d:7946", i+1), gossip[i])
	}
	install, steps := guideSteps(t, "One node")[0], guideSteps(t, "Three nodes")

	services := newMachine(t, public, addresses...)
	services.installPostgres(db)
	_, port, _ := net.SplitHostPort(redis)
	services.write(services.root+"/etc/redis/redis.conf", "port "+port+"\n")
	services.follow(steps[0])

	var nodes []*machine
	for i := range 3 {
		admin := freeAddr(t)
		m := newMachine(t, public, append([]string{"scp root@10.0.0.4:", "cp " + services.root, "127.0.0.1:8090", admin, ":8090", admin}, addresses...)...)
		// On a machine of its own, the defaults of these settings do.
		m.env = append(m.env, "WEFT_LISTEN="+listen[i], "WEFT_GOSSIP_LISTEN="+gossip[i], "WEFT_PEER_LISTEN="+freeAddr(t), fmt.Sprint("WEFT_NODE_NAME=node-", i))
		m.follow(install, steps[1])
		nodes = append(nodes, m)
	}
	services.follow(steps[2])
	if out := nodes[2].follow(steps[3]); !strings.Contains(out, "node-0") || !strings.Contains(out, "node-1") {
		t.Errorf("the check does not list all nodes:\n%s", out)
	}

	// An edit outlasts a restart of each node in turn, and then a crash.
	ctx, cancel := context.WithTimeout(t.Context(), 4*waitTimeout)
	defer cancel()
	url := canvas.URL("ws://"+public, "board", "ada", strings.TrimSpace(nodes[0].run("weft token --config etc/weft/weft.yaml --room board --write")))
	conn, err := canvas.DialWithRetry(ctx, url)
	must(t, err)
	defer conn.CloseNow()
	must(t, conn.Edit(ctx, "1", `[{"n/note":{"_exists":true,"text":"kept"}}]`))
	_ = conn.CloseNow()
	for _, m := range nodes {
		m.stop("weft")
		m.start("weft")
	}
	nodes[0].services["weft"].Kill()
	poll.Until(t, "the other nodes to serve the edit", func() bool {
		conn, err := canvas.Dial(ctx, url)
		if err != nil {
			return false
		}
		defer conn.CloseNow()
		return conn.Send(ctx, canvas.Hello) == nil && conn.ReadUntil(ctx, "kept") == nil
	})
	nodes[1].stop("weft")
	nodes[2].stop("weft")
	services.logsNoToken()
}

// guideSteps returns the text of each step in a section of the guide.
func guideSteps(t *testing.T, heading string) []string {
	t.Helper()
	page, err := os.ReadFile("../../docs/production.md")
	must(t, err)
	_, section, _ := strings.Cut(string(page), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	steps := strings.Split(section, "\n### ")[1:]
	if len(steps) != 4 {
		t.Fatalf("%q has %d steps, want 4", heading, len(steps))
	}
	return steps
}

// machine is a folder in which the guide's steps are followed.
type machine struct {
	t            *testing.T
	root, public string
	adapt        *strings.Replacer
	env          []string
	services     map[string]*program.Process
}

// newMachine takes Caddy's address, and pairs of a text in the guide and its replacement.
func newMachine(t *testing.T, public string, replacements ...string) *machine {
	t.Helper()
	weft := os.Getenv("WEFT_BIN")
	if weft == "" {
		t.Fatal("WEFT_BIN is not set: run `make test-balancers`")
	}
	root := t.TempDir()
	m := &machine{t: t, root: root, public: public, services: map[string]*program.Process{}}
	m.adapt = strings.NewReplacer(append([]string{
		"install bin/weft", "install " + weft,
		"/etc/", root + "/etc/", "/var/", root + "/var/", "/usr/", root + "/usr/", " /root/", " " + root + "/root/",
		"useradd", "# useradd", "chown", "# chown", " -o weft -g weft", "", "runuser -u postgres -- ", "",
		"wss://sync.example.com", "ws://" + public, "sync.example.com {", "http://" + public + " {\n\tbind 127.0.0.1",
	}, replacements...)...)
	m.env = program.Environment("PATH="+root+"/usr/local/bin:"+os.Getenv("PATH"), "CADDY_ADMIN="+freeAddr(t), "XDG_CONFIG_HOME="+root, "XDG_DATA_HOME="+root)
	m.run("mkdir -p usr/local/bin etc/systemd/system etc/caddy etc/redis")
	return m
}

// installPostgres makes db look like a fresh package's: psql connects as postgres, and there is no user weft.
func (m *machine) installPostgres(db storeserver.Database) {
	host, port, _ := net.SplitHostPort(db.Addr)
	m.env = append(m.env, "PGHOST="+host, "PGPORT="+port, "PGUSER=postgres", "PGDATABASE=postgres", "PGPASSWORD="+storeserver.PostgresPassword)
	must(m.t, os.Symlink(filepath.Join(filepath.Dir(db.Server().Path), "psql"), m.root+"/usr/local/bin/psql"))
	m.run(`psql -U weft -c "create user postgres superuser password '$PGPASSWORD'"; psql -c 'alter user weft rename to bootstrap'`)
}

var (
	codeBlock = regexp.MustCompile("(?ms)^```(\\w+)\n(.*?)^```")
	systemctl = regexp.MustCompile(`(?m)^systemctl (?:restart|enable --now) (.*)\n\z`)
)

// follow saves the files of some steps, runs their commands, and returns what those print.
func (m *machine) follow(steps ...string) (out string) {
	m.t.Helper()
	for _, block := range codeBlock.FindAllStringSubmatch(m.adapt.Replace(strings.Join(steps, "\n")), -1) {
		language, code := block[1], block[2]
		if language != "sh" {
			firstLine, _, _ := strings.Cut(code, "\n")
			m.write(strings.TrimPrefix(firstLine, "# "), code)
			continue
		}
		out += m.run(systemctl.ReplaceAllString(code, ""))
		if last := systemctl.FindStringSubmatch(code); last != nil {
			for name := range strings.FieldsSeq(last[1]) {
				m.start(name)
			}
		}
	}
	return out
}

func (m *machine) write(path, text string) { must(m.t, os.WriteFile(path, []byte(text), 0o600)) }

func (m *machine) shell(script string) *exec.Cmd {
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir, cmd.Env = m.root, m.env
	return cmd
}

func (m *machine) run(script string) string {
	m.t.Helper()
	out, err := m.shell(script).CombinedOutput()
	if err != nil {
		m.t.Fatalf("%s\n%v\n%s", script, err, out)
	}
	return string(out)
}

// start starts a service, and waits until it is ready.
func (m *machine) start(name string) {
	t := m.t
	t.Helper()
	launch := func(script string) *program.Process {
		m.services[name] = startService(t, name, m.shell(script))
		return m.services[name]
	}
	switch name {
	case "weft":
		awaitLog(t, launch(m.run(`sed -n 's/^WorkingDirectory=/cd /p' etc/systemd/system/weft.service; sed -n 's/^ExecStart=/exec /p' etc/systemd/system/weft.service`)), `"msg":"ready"`)
	case "redis-server":
		awaitLog(t, launch("exec "+local.Need(t, name)+" etc/redis/redis.conf"), "Ready to accept")
	case "caddy":
		awaitReady(t, launch("exec "+local.Need(t, name)+" run --config etc/caddy/Caddyfile"), m.public)
	case "postgresql": // it already listens on loopback
		if wrong := m.run(`psql -Atc 'select error from pg_hba_file_rules where error is not null'`); wrong != "" {
			t.Fatalf("pg_hba.conf: %s", wrong)
		}
	default:
		t.Fatalf("the guide starts the unknown service %q", name)
	}
}

func (m *machine) stop(name string) {
	m.t.Helper()
	m.services[name].Stop(waitTimeout)
	if err := m.services[name].Wait(m.t.Context()); err != nil {
		m.t.Errorf("%s does not stop cleanly: %v", name, err)
	}
}

// logsNoToken is called when no node runs. Caddy logs the URL and the headers of a request that fails.
func (m *machine) logsNoToken() {
	m.t.Helper()
	url := "ws://" + m.public + "/?roomId=unreachable&token=" + token
	if _, err := canvas.DialWithHeader(m.t.Context(), url, http.Header{"Sec-Websocket-Protocol": {"weft, weft.token." + token}}); err == nil {
		m.t.Fatal("a node still runs")
	}
	m.stop("caddy")
	if log := m.services["caddy"].Log.String(); !strings.Contains(log, "roomId=unreachable") || strings.Contains(log, token) {
		m.t.Error("Caddy must log the failed request, without its token")
	}
}

func awaitLog(t *testing.T, p *program.Process, text string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	must(t, p.Await(ctx, func(context.Context) bool { return strings.Contains(p.Log.String(), text) }))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startService(t *testing.T, name string, cmd *exec.Cmd) *program.Process {
	t.Helper()
	p, err := program.Start(name, cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			t.Logf("the log of %s:\n%s", name, p.Log)
		}
	})
	return p
}

func awaitReady(t *testing.T, p *program.Process, addr string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	if err := p.Await(ctx, program.Ready(addr)); err != nil {
		t.Fatal(err)
	}
}
