package server

import (
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/weftsync/weft/cluster"
	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/testutil/redistest"
	"github.com/weftsync/weft/internal/testutil/storeserver"
	"github.com/weftsync/weft/store/archive/location"
)

const (
	loginRefused = "a secrets file has changed and cannot be used"
	loginTaken   = "a secrets file has changed: its new content is now in use"
	newPassword  = "the-new-password"
)

// wantLoginFinding checks whether health says that a new login is refused.
func wantLoginFinding(t *testing.T, s *clitest.Server, want bool) {
	t.Helper()
	_, health, _ := clitest.Get(t, s.Admin, "/v1/health")
	if strings.Contains(health, "has a user and password that cannot be used") != want {
		t.Errorf("health says %s", health)
	}
	if strings.Contains(health+s.Log.String(), newPassword) {
		t.Errorf("the password is shown:\n%s\n%s", health, s.Log)
	}
}

// awaitSavedEdit waits until a change of a new room is acknowledged.
func awaitSavedEdit(t *testing.T, s *clitest.Server, room string) {
	t.Helper()
	url := "http://" + s.Admin + "/v1/rooms/" + room
	poll.Until(t, "an edit to be saved", func() bool {
		_, _ = callOnce(t.Context(), http.DefaultClient, http.MethodPut, url, "")
		_, err := callOnce(t.Context(), http.DefaultClient, http.MethodPatch, url+"/document", `{"documentPatches":[{"a/Note":{"_exists":true}}]}`)
		return err == nil
	})
}

// The test follows the manual on a Redis with requirepass, as the production guide has it, and restarts that after each
// step. The node gets the new password too early.
func TestRedisPasswordIsRotatedAsInTheManual(t *testing.T) {
	t.Parallel()
	redisServer, redisCLI := redistest.Need(t), program.Need(t, "redis-cli")
	manual, err := os.ReadFile("../../../../docs/operate.md")
	succeeds(t, err)
	steps := regexp.MustCompile(`(?m)(^ +redis-cli -u "\$..._URL" .*\n)+`).FindAllString(string(manual), -1)
	if len(steps) != 2 {
		t.Fatalf("the manual has the commands %q", steps)
	}
	address := clitest.FreeAddr(t)
	host, port, _ := net.SplitHostPort(address)
	oldURL, newURL := "redis://default:old@"+address, "redis://default:"+newPassword+"@"+address
	shell := func(script string) string {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", script)
		cmd.Env = []string{"PATH=" + filepath.Dir(redisCLI), "OLD_URL=" + oldURL, "NEW_URL=" + newURL, "NEW_PASSWORD=" + newPassword}
		out, _ := cmd.Output() // the callers read the replies
		return string(out)
	}
	accepts := func(url string) bool { return shell("redis-cli -u "+url+" PING") == "PONG\n" }
	config := clitest.WriteFile(t, "bind "+host+"\nport "+port+"\ndir "+t.TempDir()+"\nappendonly yes\nrequirepass old\n")
	stopRedis := func() {}
	t.Cleanup(func() { stopRedis() })
	restartRedis := func(url string) {
		stopRedis()
		process, err := program.Start("redis", exec.Command(redisServer, config)) // t.Context() ends before the node stops
		succeeds(t, err)
		stopRedis = process.Kill
		poll.Until(t, "Redis to take the password", func() bool { return accepts(url) })
	}
	follow := func(step string) {
		if got := shell(step); got != "OK\nOK\n" {
			t.Fatalf("%s: %s", step, got)
		}
	}
	restartRedis(oldURL)
	file := clitest.WriteFile(t, oldURL+"\n")
	s := weft.Launch(t, clitest.WithSecret, clitest.Node("--redis-url-file", file)...).Ready(t)

	succeeds(t, os.WriteFile(file, []byte(newURL+"\r\n"), 0o600))
	s.Await(t, loginRefused)
	wantLoginFinding(t, s, true)
	restartRedis(oldURL)
	awaitSavedEdit(t, s, "with-the-old")

	follow(steps[0])
	restartRedis(newURL)
	if !accepts(oldURL) {
		t.Error("Redis refuses the old password before the nodes have the new one")
	}
	s.Await(t, loginTaken)
	wantLoginFinding(t, s, false)

	follow(steps[1])
	restartRedis(newURL)
	if accepts(oldURL) {
		t.Error("Redis still takes the old password")
	}
	awaitSavedEdit(t, s, "with-the-new")
}

func TestUnfitRedisLoginIsRefused(t *testing.T) {
	t.Parallel()
	url := clitest.StartRedis(t, "--user", "reader", "on", ">one", "~*", "+@all", "-xadd", "--user", "writer", "on", ">two", "~weft:*", "+@all")
	address := strings.TrimPrefix(url, "redis://")
	o := readServer(t, io.Discard, "--dev", "--redis-url-file", clitest.WriteFile(t, url)).settings
	logins := cluster.NewCredentials(o.Cluster.Redis)
	succeeds(t, rotateRedisLogin(t.Context(), logins, &o.Cluster, []byte(" redis://writer:two@"+address+"\n")))
	for url, want := range map[string]string{
		"redis://reader:one@" + address:  "does not let this user run",
		"redis://nobody:one@" + address:  "refuses the user or the password",
		"redis://writer:two@elsewhere":   "names another Redis",
		"rediss://writer:two@" + address: "restart of this node",
		"http://h":                       "redis",
	} {
		if err := rotateRedisLogin(t.Context(), logins, &o.Cluster, []byte(url)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", url, err, want)
		}
	}
	if user, password := o.Cluster.Redis.CredentialsProvider(); user != "writer" || password != "two" {
		t.Errorf("logs in as %q with %q", user, password)
	}
}

func TestPostgresPasswordIsRotated(t *testing.T) {
	t.Parallel()
	db := storeserver.Postgres(t)
	succeeds(t, db.Exec(t.Context(), "CREATE USER app PASSWORD 'old'; GRANT ALL ON SCHEMA public TO app"))
	urlWith := func(password string) string { return "postgres://app:" + password + "@" + db.Addr + "/postgres" }
	b, _, closeBackend, err := location.Create(t.Context(), urlWith("old"))
	succeeds(t, err)
	initArchive(t, b)
	closeBackend()
	const disconnect = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'app'"
	file := clitest.WriteFile(t, urlWith("old"))
	s := weft.Start(t, clitest.WithSecret, "--archive-url-file", file)

	succeeds(t, os.WriteFile(file, []byte(urlWith(newPassword)+"\n"), 0o600))
	s.Await(t, loginRefused)
	wantLoginFinding(t, s, true)
	succeeds(t, db.Exec(t.Context(), disconnect))
	awaitSavedEdit(t, s, "with-the-old")

	succeeds(t, db.Exec(t.Context(), "ALTER USER app PASSWORD '"+newPassword+"'"))
	s.Await(t, loginTaken)
	wantLoginFinding(t, s, false)
	succeeds(t, db.Exec(t.Context(), disconnect))
	awaitSavedEdit(t, s, "with-the-new")
}
