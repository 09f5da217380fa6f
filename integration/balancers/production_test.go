package balancers

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/testutil/storeserver"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// These tests run the files and commands of docs/production.md and docs/recovery.md. Each machine is a temporary folder, and each address
// a free port on loopback. The tests stay the same user, serve plain HTTP, and start the programs in systemd's place.

func TestProductionGuideForOneNode(t *testing.T) {
	t.Parallel()
	public := freeAddr(t)
	m := newMachine(t, public, "127.0.0.1:8080", freeAddr(t), "127.0.0.1:8090", freeAddr(t))
	m.follow(guideSteps(t, "One node")...)
	m.follow(section(t, "production.md", "Back up"))
	m.run("weft archive verify --archive-url $PWD/var/backups/weft")
	m.stop("weft")
	m.logsNoToken()
}

func TestProductionGuideForThreeNodes(t *testing.T) {
	t.Parallel()
	c := followGuideForThreeNodes(t)

	// An edit outlasts a restart of each node in turn, a crash, and the replacement of that node.
	c.addNote("board", "kept")
	for _, m := range c.nodes {
		m.stop("weft")
		m.start("weft")
	}
	c.nodes[0].services["weft"].Kill()
	c.awaitNote("board", "kept")
	c.nodes[0] = c.newNode(0, "node-3")
	c.check("node-1", "node-2", "node-3")

	commands := regexp.MustCompile("`(redis-cli [^`]*)`").FindAllStringSubmatch(section(t, "recovery.md", "Redis is down")+section(t, "recovery.md", "Redis is full"), -1)
	if len(commands) == 0 {
		t.Error("recovery.md has no commands for Redis")
	}
	for _, command := range commands {
		// A refusal by Redis leaves the exit code at 0.
		if out := c.nodes[0].run(c.nodes[0].adapt.Replace(command[1])); !regexp.MustCompile(`(?m)^(PONG|OK|Sampled .*)$`).MatchString(out) {
			t.Errorf("%s: %s", command[1], out)
		}
	}
	for _, m := range c.nodes {
		m.stop("weft")
	}
	c.services.logsNoToken()
}

// The nodes have the only copy of the edits since the backup.
func TestRecoveryFromTheLossOfRedisAndPostgres(t *testing.T) {
	t.Parallel()
	c := followGuideForThreeNodes(t)
	backupNode := c.nodes[0]
	c.addNote("plan", "before")
	c.awaitArchived("plan", "before")
	backupNode.follow(section(t, "production.md", "Back up"))
	var newRooms []string
	for i := range 12 {
		newRooms = append(newRooms, fmt.Sprint("sketch-", i))
		c.addNote(newRooms[i], "after")
	}
	c.addNote("plan", "after")
	c.awaitArchived("plan", "after")

	c.services.services["caddy"].Kill()
	c.services.services["redis-server"].Kill()
	c.db.Restart(t, func(dir string) {
		for _, addr := range c.listen {
			poll.Until(t, "the node to notice", func() bool { return !program.Ready(addr)(t.Context()) })
		}
		c.services.run(fmt.Sprintf("rm -r %[1]s; cp -a %[2]s %[1]s", dir, c.freshPostgres))
	})

	steps := regexp.MustCompile(`\n\d\. `).Split(section(t, "recovery.md", "The machine with Redis and Postgres is lost"), -1)[1:]
	guide := guideSteps(t, "Three nodes")
	setup := codeBlock.FindAllString(guide[0], -1)
	if len(steps) != 6 || len(setup) != 3 {
		t.Fatalf("the recovery has %d steps, and the guide's setup %d scripts", len(steps), len(setup))
	}
	postgres, redis := setup[1], setup[2]
	c.newServices("scp root@10.0.0.1:/etc/", "cp "+backupNode.root+"/etc/")
	c.services.follow(steps[0], postgres)
	backupNode.follow(steps[2])
	c.services.follow(redis, guide[2])
	for _, addr := range c.listen {
		poll.Until(t, "the node to be ready", func() bool { return program.Ready(addr)(t.Context()) })
	}
	c.awaitNote("plan", "before")
	for _, room := range append(newRooms, "plan") {
		c.awaitArchived(room, "after")
		c.awaitNote(room, "after")
	}
	// One node records the rollback in the archive, and the others read it there at their next poll.
	for _, m := range c.nodes {
		poll.Until(t, "the doctor to report both losses", func() bool {
			out, _ := m.shell("weft doctor --config etc/weft/weft.yaml").CombinedOutput() // it exits with 1 on warnings
			return strings.Contains(string(out), "went back in time") && strings.Contains(string(out), "Redis lost its data")
		})
	}
	backupNode.follow(steps[5])
	backupNode.start("weft-backup")
	backupNode.run("weft export --archive-url $PWD/var/backups/weft --dir backup plan && grep -q after backup/plan.json")
}

// In a network namespace of its own, Redis starts before its address exists. Postgres binds its addresses in the same way.
func TestProductionGuideWithALateAddress(t *testing.T) {
	t.Parallel()
	if err := exec.Command("unshare", "--net", "--map-root-user", "true").Run(); err != nil && os.Getuid() != 0 {
		t.Skip("this user may not create a network namespace")
	}
	setup := codeBlock.FindAllStringSubmatch(guideSteps(t, "Three nodes")[0], -1)
	m := newMachine(t, "")
	m.follow(setup[0][0])
	sysctl, _, _ := strings.Cut(setup[1][2], "\n")
	m.run(m.adapt.Replace(sysctl + "\n" + systemctl.ReplaceAllString(setup[2][2], "")))
	boot := "ip link set lo up; sysctl -p etc/sysctl.d/weft.conf; exec " + local.Need(t, "redis-server") + " etc/redis/redis.conf"
	awaitLog(t, startService(t, "redis", m.shell("exec unshare --net --map-root-user sh -ec '"+boot+"'")), "Ready to accept")
}

// guideCluster is the four machines of the guide.
type guideCluster struct {
	t              *testing.T
	db             storeserver.Database
	freshPostgres  string // a copy of the data that Postgres has after its installation
	public, redis  string
	listen, gossip []string
	addresses      []string // pairs of an address in the guide and its replacement
	services       *machine
	nodes          []*machine
}

func followGuideForThreeNodes(t *testing.T) *guideCluster {
	t.Helper()
	c := &guideCluster{t: t, db: storeserver.Postgres(t), freshPostgres: t.TempDir() + "/data", public: freeAddr(t), redis: freeAddr(t)}
	c.db.Restart(t, func(dir string) { must(t, exec.Command("cp", "-a", dir, c.freshPostgres).Run()) })
	c.addresses = []string{"10.0.0.4:6379", c.redis, "10.0.0.4:5432", c.db.Addr, "10.0.0.4", "127.0.0.1", "10.0.0.0/24", "127.0.0.0/8"}
	for i := range 3 {
		c.listen, c.gossip = append(c.listen, freeAddr(t)), append(c.gossip, freeAddr(t))
		c.addresses = append(c.addresses, fmt.Sprintf("10.0.0.%d:8080", i+1), c.listen[i], fmt.Sprintf("10.0.0.%d:7946", i+1), c.gossip[i])
	}
	steps := guideSteps(t, "Three nodes")
	c.newServices()
	c.services.follow(steps[0])
	for i := range 3 {
		c.nodes = append(c.nodes, c.newNode(i, fmt.Sprint("node-", i)))
	}
	c.services.follow(steps[2])
	c.check("node-0", "node-1", "node-2")
	return c
}

// newServices makes the machine for Redis, Postgres and Caddy, with their packages installed.
func (c *guideCluster) newServices(replacements ...string) {
	c.services = newMachine(c.t, c.public, slices.Concat(replacements, c.addresses)...)
	c.services.installPostgres(c.db)
	_, port, _ := net.SplitHostPort(c.redis)
	c.services.write(c.services.root+"/etc/redis/redis.conf", "port "+port+"\n")
}

// newNode sets up a node on a new machine, at the i-th address.
func (c *guideCluster) newNode(i int, name string) *machine {
	t, admin := c.t, freeAddr(c.t)
	m := newMachine(t, c.public, append([]string{"scp root@10.0.0.4:", "cp " + c.services.root, "127.0.0.1:8090", admin, ":8090", admin}, c.addresses...)...)
	// On a machine of its own, the defaults of these settings do.
	m.env = append(m.env, "WEFT_LISTEN="+c.listen[i], "WEFT_GOSSIP_LISTEN="+c.gossip[i], "WEFT_PEER_LISTEN="+freeAddr(t), "WEFT_NODE_NAME="+name)
	m.env = append(m.env, "WEFT_ARCHIVE_INTERVAL=1s") // the tests wait for the archive
	m.follow(guideSteps(t, "One node")[0], guideSteps(t, "Three nodes")[1])
	return m
}

// check follows the guide's last step, which must list some nodes.
func (c *guideCluster) check(names ...string) {
	c.t.Helper()
	// The doctor exits with 1 on a warning. A slow machine or a node's crash may cause one, but the guide's settings may not.
	doctor := regexp.MustCompile(`(?m)^weft doctor .*`)
	out := c.nodes[2].follow(doctor.ReplaceAllString(guideSteps(c.t, "Three nodes")[3], "$0 || [ $$? = 1 ]"))
	for _, check := range []string{"redis policy", "redis persistence", "redis memory", "nodes", "gossip port, UDP", "peer port", "descriptors"} {
		if !strings.Contains(out, "ok       "+check) || strings.Contains(out, "warning  "+check) {
			c.t.Errorf("the doctor does not approve of the %s:\n%s", check, out)
		}
	}
	for _, name := range names {
		if !strings.Contains(out, name) {
			c.t.Errorf("the check does not list %s:\n%s", name, out)
		}
	}
}

func (c *guideCluster) url(room string) string {
	return canvas.URL("ws://"+c.public, room, "ada", strings.TrimSpace(c.nodes[1].run("weft token --config etc/weft/weft.yaml --write --room "+room)))
}

func (c *guideCluster) addNote(room, text string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), waitTimeout)
	defer cancel()
	conn, err := canvas.DialWithRetry(ctx, c.url(room))
	must(c.t, err)
	defer conn.CloseNow()
	must(c.t, conn.Edit(ctx, "1", fmt.Sprintf(`[{"%[1]s/note":{"_exists":true,"text":%[1]q}}]`, text)))
}

func (c *guideCluster) awaitNote(room, text string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), waitTimeout)
	defer cancel()
	url := c.url(room)
	poll.Until(c.t, fmt.Sprintf("the nodes to serve %q in %s", text, room), func() bool {
		conn, err := canvas.Dial(ctx, url)
		if err != nil {
			return false
		}
		defer conn.CloseNow()
		return conn.Send(ctx, canvas.Hello) == nil && conn.ReadUntil(ctx, text) == nil
	})
}

// awaitArchived reads Postgres itself, so that no node opens the room.
func (c *guideCluster) awaitArchived(room, text string) {
	c.t.Helper()
	script := fmt.Sprintf(`weft export --archive-url "$(cat etc/weft/archive-url)" --dir archived %[1]s && grep -q %[2]s archived/%[1]s.json`, room, text)
	poll.Until(c.t, fmt.Sprintf("the archive to have %q in %s", text, room), func() bool { return c.nodes[1].shell(script).Run() == nil })
}

// section returns the text below a heading of the second level.
func section(t *testing.T, page, heading string) string {
	t.Helper()
	text, err := os.ReadFile("../../docs/" + page)
	must(t, err)
	_, below, found := strings.Cut(string(text), "\n## "+heading+"\n")
	if !found {
		t.Fatalf("%s has no section %q", page, heading)
	}
	below, _, _ = strings.Cut(below, "\n## ")
	return below
}

// guideSteps returns the text of each numbered step in a section of the guide.
func guideSteps(t *testing.T, heading string) []string {
	t.Helper()
	steps := regexp.MustCompile(`\n### \d\. `).Split(section(t, "production.md", heading), -1)[1:]
	if len(steps) != 4 {
		t.Fatalf("%q has %d steps, want 4", heading, len(steps))
	}
	return steps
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
