package docker

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/authz/jwtauth"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// postgresEntrypoint does what the published image does with the variables that compose.yaml sets.
const postgresEntrypoint = `set -e
if [ ! -e "$PGDATA/PG_VERSION" ]; then
  echo "$POSTGRES_PASSWORD" >/tmp/password
  initdb -U "$POSTGRES_USER" --pwfile /tmp/password -A scram-sha-256 -E UTF8 --locale C --no-sync
  echo "host all all all scram-sha-256" >>"$PGDATA/pg_hba.conf"
  echo "CREATE DATABASE $POSTGRES_USER" | postgres --single postgres
fi
exec postgres -c listen_addresses='*' -c unix_socket_directories=
`

// servicesImage stands in for the published images of Postgres, Redis and HAProxy.
func servicesImage() (string, error) {
	const image = "weft-test/services"
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin") // the pattern is valid
	if len(found) == 0 {
		return "", fmt.Errorf("no Postgres for %s: sudo apt-get install postgresql", image)
	}
	bin := found[len(found)-1]
	c := &buildContext{}
	c.text("Dockerfile", `FROM scratch
COPY root/ /
RUN ["/bin/busybox", "sh", "-c", "/bin/busybox --install -s /bin && mkdir -p /tmp /data /var/lib/postgresql/data && chown 999 /tmp /data /var/lib/postgresql/data"]
ENV PATH=/bin:`+bin+` PGDATA=/var/lib/postgresql/data
USER 999
CMD ["sh", "/postgres.sh"]
`)
	c.text("root/postgres.sh", postgresEntrypoint)
	c.text("root/etc/passwd", "service:x:999:999::/tmp:/bin/sh\n")
	var err error
	for _, name := range []string{"busybox", "haproxy", "redis-server", "redis-cli"} {
		err = cmp.Or(err, c.install("/bin", name))
	}
	for _, name := range []string{"postgres", "initdb", "pg_isready"} {
		err = cmp.Or(err, c.install(bin, filepath.Join(bin, name)))
	}
	for _, name := range []string{"plpgsql.so", "dict_snowball.so"} {
		path := filepath.Join(bin, "../lib", name)
		c.program("root"+path, path)
	}
	share := "/usr/share/postgresql/" + filepath.Base(filepath.Dir(bin))
	for _, dir := range []string{share, "/usr/share/zoneinfo/Etc"} {
		err = cmp.Or(err, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
			if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
				c.program("root"+path, path)
			}
			return err
		}))
	}
	if err != nil {
		return "", err
	}
	return image, c.build(image)
}

// TestCompose runs compose.yaml with its own images and ports. A room outlasts the restart of a
// node, and with its history the loss of Redis's data.
func TestCompose(t *testing.T) {
	t.Parallel()
	services, dir := needImage(t, servicesImage), t.TempDir()
	clients, admin := fmt.Sprintf("%s:%d", loopback, freePort(t)), fmt.Sprintf("%s:%d", loopback, freePort(t))
	env := program.Environment("MAKEFLAGS=", "IMAGE_WEFT="+needImage(t, weftImage), "IMAGE_REDIS="+services, "IMAGE_HAPROXY="+services,
		"IMAGE_POSTGRES="+services, "PUBLISH_CLIENTS="+clients, "PUBLISH_ADMIN="+admin)
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	try := func(name string, args ...string) (string, error) {
		ctx, cancel := context.WithTimeout(context.Background(), 10*waitTimeout)
		defer cancel()
		cmd := exec.CommandContext(ctx, name, args...)
		cmd.Dir, cmd.Env = dir, env
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	run := func(name string, args ...string) string {
		t.Helper()
		out, err := try(name, args...)
		if err != nil {
			t.Fatalf("%s %q: %v\n%s", name, args, err, out)
		}
		return out
	}
	project := fmt.Sprintf("weft-test-%d", os.Getpid())
	file := []string{"--file", filepath.Join(root, "compose.yaml"), "--project-directory", dir, "--project-name", project}
	compose := func(args ...string) string {
		t.Helper()
		return run("docker-compose", append(file, args...)...)
	}

	if out, err := try("docker-compose", append(file, "config")...); err == nil || !strings.Contains(out, "make .env") {
		t.Fatalf("without secrets: %v\n%s", err, out)
	}
	run("make", "--file", filepath.Join(root, "Makefile"), ".env")
	secrets := map[string]string{}
	for line := range strings.FieldsSeq(run("cat", ".env")) {
		name, value, _ := strings.Cut(line, "=")
		secrets[name] = value
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(compose("logs", "--tail", "25"))
		}
		compose("down", "--volumes", "--timeout", "0")
	})
	compose("up", "--wait")
	started.Add(1)

	join := func(client string) *canvas.Conn {
		t.Helper()
		token, err := jwtauth.Mint([]byte(secrets["WEFT_AUTH_JWT_SECRET"]), jwtauth.MintConfig{Room: "r", Write: true, TTL: time.Hour})
		if err != nil {
			t.Fatal(err)
		}
		var conn *canvas.Conn
		poll.Within(t, waitTimeout, client+" to join", func() bool {
			conn, err = canvas.Dial(t.Context(), canvas.URL("ws://"+clients+"/", "r", client, token))
			return err == nil
		})
		t.Cleanup(func() { conn.CloseNow() })
		return conn
	}
	// api calls the HTTP API as a neighbouring container does.
	api := func(path string) string {
		t.Helper()
		return compose("exec", "-T", "redis", "wget", "-qO-", "--header", "Authorization: Bearer "+secrets["WEFT_API_KEY"], "http://weft:9090/v1/rooms/r"+path)
	}
	exchangeOn(t, join("ann"), "first")
	var first struct{ Timestamp int64 }
	if err := json.Unmarshal([]byte(api("/document")), &first); err != nil {
		t.Fatal(err)
	}
	exchangeOn(t, join("bob"), "second")
	compose("restart", "--no-deps", "weft-1")
	cy := join("cy")
	finds(t, cy, "second")
	exchangeOn(t, cy, "third")

	compose("down")
	run("docker", "volume", "rm", project+"_redis")
	compose("up", "--wait")
	finds(t, join("di"), "third")
	if history := api("/history"); !strings.Contains(history, `"ann"`) || !strings.Contains(history, `"cy"`) {
		t.Errorf("the history is %s", history)
	}
	if then := api(fmt.Sprint("/document?at=", first.Timestamp)); !strings.Contains(then, `"first"`) {
		t.Errorf("after the first edit, the document was %s", then)
	}
	if _, body, err := get("http://" + admin + "/v1/rooms"); err != nil || !strings.Contains(body, `"status":401`) {
		t.Errorf("without a key, the API answers %s; error %v", body, err)
	}
}
