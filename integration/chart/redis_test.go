package chart

import (
	"bufio"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
)

const embedded = "{auth: {existingSecret: a}, redis: {embedded: {enabled: true}}}"

// TestEmbeddedRedisIsRestricted checks who may reach the embedded Redis.
func TestEmbeddedRedisIsRestricted(t *testing.T) {
	for more, want := range map[string]string{
		"{}": "TCP6379: server",
		"{redis: {embedded: {networkPolicy: null, existingSecret: null, passwordKey: null}}}":    "TCP6379: server", // as with --reuse-values
		"{redis: {embedded: {networkPolicy: {extraFrom: [{ipBlock: {cidr: 10.1.0.0/16}}]}}}}":    "TCP6379: server 10.1.0.0/16",
		"{redis: {embedded: {networkPolicy: {enabled: false}}}, networkPolicy: {enabled: true}}": "TCP6379: server",
		"{redis: {embedded: {networkPolicy: {enabled: false}}}}":                                 "",
	} {
		r := mustInstall(t, merge(parse(t, embedded), parse(t, more)))
		checkRules(t, r)
		if open := strings.Contains(r.notes, "can read and change all rooms"); open != (want == "") || open == r.has("NetworkPolicy") {
			t.Errorf("%s: a policy: %v, and the notes say:\n%s", more, r.has("NetworkPolicy"), r.notes)
		}
		if want == "" {
			continue
		}
		p := one[networking.NetworkPolicy](t, r, "NetworkPolicy", fullname+"-redis").Spec
		if got := describe(p.Ingress[0].Ports, p.Ingress[0].From); got != want || len(p.Ingress) != 1 {
			t.Errorf("%s admits %q, want %q", more, got, want)
		}
		for component, pod := range podsOf(t, r) {
			uses := env(pod.Spec.Containers[0], "WEFT_REDIS_URL_FILE") != ""
			if selects(p.Ingress[0].From[0].PodSelector, pod.Labels) != uses || selects(&p.PodSelector, pod.Labels) != (component == "redis") {
				t.Errorf("%s: the policy is wrong about %s", more, component)
			}
		}
	}
}

// TestEmbeddedRedisPassword runs the rendered commands of Redis and of a node's init container.
func TestEmbeddedRedisPassword(t *testing.T) {
	if testing.Short() {
		t.Skip("it needs redis-server")
	}
	r := mustInstall(t, merge(parse(t, embedded), parse(t, "{redis: {embedded: {existingSecret: mine, passwordKey: pw}}}")))
	checkRules(t, r)
	if strings.Contains(r.notes, "no password") {
		t.Errorf("the notes say:\n%s", r.notes)
	}
	pods := podsOf(t, r)
	node, redis := pods["server"].Spec, pods["redis"].Spec
	for _, pod := range []core.PodSpec{node, redis} {
		if !slices.ContainsFunc(pod.Volumes, func(v core.Volume) bool {
			return v.Name == "redis-password" && v.Secret.SecretName == "mine" && v.Secret.Items[0].Path == "pw"
		}) {
			t.Errorf("%s lacks the Secret: %v", pod.Containers[0].Name, pod.Volumes)
		}
	}
	for _, password := range []string{"aB3/+x==", `a "b" \n $HOME 'c' #%41@:?é ` + strings.Repeat("z", 64), ""} {
		root := t.TempDir()
		for _, dir := range []string{"redis", "redis-password"} {
			if err := os.Mkdir(filepath.Join(root, dir), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		if err := os.WriteFile(filepath.Join(root, "redis-password", "pw"), []byte(password+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		// Redis listens only on a socket in root.
		here := strings.NewReplacer("/etc/weft", root, "/data", root)
		command := func(c core.Container, more ...string) *exec.Cmd {
			words := slices.Concat(c.Command, c.Args, more)
			for i := range words {
				words[i] = here.Replace(words[i])
			}
			cmd := exec.CommandContext(t.Context(), words[0], words[1:]...)
			cmd.Dir = root
			cmd.Env = append(os.Environ(), "LC_ALL=C") // Redis 7.2 and later exit if the machine lacks the locale
			return cmd
		}
		login, server := command(node.InitContainers[0]), command(redis.Containers[0], "--port", "0", "--unixsocket", "socket")
		if password == "" {
			for _, cmd := range []*exec.Cmd{login, server} {
				if _, err := output(cmd); err == nil || !strings.Contains(err.Error(), "the password is empty") {
					t.Errorf("without a password: %v", err)
				}
			}
			continue
		}
		if _, err := output(login); err != nil {
			t.Fatal(err)
		}
		text, err := os.ReadFile(here.Replace(env(node.Containers[0], "WEFT_REDIS_URL_FILE")))
		if err != nil {
			t.Fatal(err)
		}
		u, err := url.Parse(strings.TrimSpace(string(text)))
		if err != nil {
			t.Fatal(err)
		}
		if got, _ := u.User.Password(); got != password || u.Host != fullname+"-redis.rooms.svc:6379" {
			t.Errorf("the nodes get %q at %s, want %q", got, u.Host, password)
		}

		if err := server.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = server.Wait() }) // it was killed
		conn := awaitSocket(t, filepath.Join(root, "socket"))
		fmt.Fprintf(conn, "PING\r\n*2\r\n$4\r\nAUTH\r\n$%d\r\n%s\r\n", len(password), password)
		answers := bufio.NewScanner(conn)
		for _, want := range []string{"-NOAUTH", "+OK"} {
			if !answers.Scan() || !strings.HasPrefix(answers.Text(), want) {
				t.Errorf("%q: Redis answers %q, want %s; error %v", password, answers.Text(), want, answers.Err())
			}
		}
	}
}

// awaitSocket connects to a server that is starting, until the test ends.
func awaitSocket(t *testing.T, path string) net.Conn {
	t.Helper()
	late := time.Now().Add(time.Minute)
	for ; ; time.Sleep(20 * time.Millisecond) {
		conn, err := new(net.Dialer).DialContext(t.Context(), "unix", path)
		if err == nil {
			t.Cleanup(func() { conn.Close() })
			err = conn.SetDeadline(late.Add(time.Minute))
		}
		if err == nil {
			return conn
		}
		if time.Now().After(late) {
			t.Fatal(err)
		}
	}
}
