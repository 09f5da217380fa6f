package balancers

import (
	"context"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/testutil/storeserver"
)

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
		"sysctl -p", "test -s", "useradd", "# useradd", "chown", "# chown", " -o weft -g weft", "", "runuser -u postgres -- ", "",
		"wss://sync.example.com", "ws://" + public, "sync.example.com {", "http://" + public + " {\n\tbind 127.0.0.1",
	}, replacements...)...)
	m.env = program.Environment("PATH="+root+"/usr/local/bin:"+os.Getenv("PATH"), "CADDY_ADMIN="+freeAddr(t), "XDG_CONFIG_HOME="+root, "XDG_DATA_HOME="+root)
	m.run("mkdir -p usr/local/bin etc/systemd/system etc/sysctl.d etc/caddy etc/redis root")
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
	codeBlock = regexp.MustCompile("(?ms)^ *```(\\w+)\n(.*?)^ *```")
	systemctl = regexp.MustCompile(`(?m)^ *systemctl (restart|start|stop|enable --now) (.*)\n`)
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
		scripts := systemctl.Split(code, -1)
		out += m.run(scripts[0])
		for i, command := range systemctl.FindAllStringSubmatch(code, -1) {
			m.systemctl(command[1], command[2])
			out += m.run(scripts[i+1])
		}
	}
	return out
}

func (m *machine) systemctl(verb, unit string) {
	m.t.Helper()
	switch {
	case strings.HasSuffix(unit, ".timer"): // the tests start its service themselves
		m.run("grep -q ^OnCalendar= etc/systemd/system/" + unit)
	case verb == "stop":
		m.stop(unit)
	default:
		m.start(unit)
	}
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
	case "weft-backup":
		m.run(m.run(`sed -n 's/^ExecStart=//p' etc/systemd/system/weft-backup.service`))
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
