package commands

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster"
	"github.com/weftsync/weft/cmd/weft/internal/clitest"
)

func TestDoctor(t *testing.T) {
	url := clitest.StartRedis(t, "--appendonly", "yes")
	args := []string{"doctor", "--redis-url", url}
	examine := func(code int, what ...string) {
		t.Helper()
		got, out, stderr := weft.Run(t, nil, append(args, "--format", "json")...)
		var report struct {
			Status   string
			Findings []struct{ Check, Status, Finding, Todo string }
		}
		if err := json.Unmarshal([]byte(out), &report); err != nil {
			t.Fatal(err)
		}
		var bad []string
		for _, f := range report.Findings {
			if f.Status != "ok" {
				bad = append(bad, f.Check+" "+f.Status)
				if f.Finding == "" || f.Todo == "" {
					t.Errorf("%+v lacks detail", f)
				}
			}
		}
		if got != code || strings.Join(bad, ", ") != strings.Join(what, ", ") || report.Status != []string{"ok", "warning", "error"}[code] || stderr != "" {
			t.Errorf("status %d, %q, %s; want %d, %q", got, bad, stderr, code, what)
		}
	}
	options, _ := cluster.ParseRedisURL(url)
	c := redis.NewClient(&redis.Options{Addr: options.Addrs[0]})
	defer c.Close()
	set := func(name, value string) {
		t.Helper()
		if err := c.ConfigSet(t.Context(), name, value).Err(); err != nil {
			t.Fatal(err)
		}
	}
	examine(0)
	set("maxmemory", "1gb")
	set("maxmemory-policy", "allkeys-lru")
	examine(2, "redis policy error")
	set("maxmemory-policy", "noeviction")
	set("maxmemory", "500kb")
	examine(2, "redis memory error")
	set("maxmemory", "0")
	set("appendonly", "no")
	examine(1, "redis persistence warning")
	for format, want := range map[string]string{
		"text": "warning  redis persistence ", "prometheus": `weft_doctor_status{check="redis persistence",at="` + options.Addrs[0] + `"} 1`, "nagios": "WEFT WARNING - redis persistence ",
	} {
		if code, out, _ := weft.Run(t, map[string]string{"WEFT_REDIS_URL": url}, "doctor", "--format", format); code != 1 || !strings.Contains(out, want) || strings.Contains(out, "\x1b") {
			t.Errorf("status %d, %q not in\n%s", code, want, out)
		}
	}
}

func TestDoctorWithUnreachableTargets(t *testing.T) {
	t.Parallel()
	if code, out, _ := weft.Run(t, nil, "doctor", "--redis-url", "redis://"+clitest.FreeAddr(t)); code != 2 || !strings.Contains(out, "cannot be reached: check the address") {
		t.Errorf("status %d, %s", code, out)
	}
	if code, out, _ := weft.Run(t, nil, "doctor", "--format", "nagios", "--redis-url", "x"); code != 3 || !strings.HasPrefix(out, "WEFT UNKNOWN - redis-url: ") {
		t.Errorf("status %d, %s", code, out)
	}
	if code, out, _ := weft.Run(t, nil, "doctor", "--format", "json", "--join", clitest.FreeAddr(t), "--api-url", "http://"+clitest.FreeAddr(t)); code != 2 || strings.Count(out, `"status": "error"`) != 4 || strings.Count(out, `"status": "warning"`) != 1 {
		t.Errorf("status %d, %s", code, out)
	}
}

// An API-only address does not serve /readyz.
func TestDoctorAsksTheAPI(t *testing.T) {
	at := func(more ...string) (url string) {
		t.Helper()
		return "http://" + weft.Start(t, clitest.WithSecret, append([]string{"--api-listen", "127.0.0.1:0"}, more...)...).API
	}
	examine := func(code int, url, want string) {
		t.Helper()
		if got, out, stderr := weft.Run(t, nil, "doctor", "--api-url", url); got != code || !strings.Contains(out, want) {
			t.Errorf("status %d, %s%s; want %d, %q", got, out, stderr, code, want)
		}
	}
	open := at("--node-name", "solo")
	examine(0, open, "the server is ready")
	if code, out, stderr := weft.Run(t, nil, "cordon", "solo", "--api-url", open); code != 0 {
		t.Fatalf("status %d, %s%s", code, out, stderr)
	}
	examine(2, open, "is cordoned: run weft uncordon to return it to service")
	examine(2, at("--api-keys-file", clitest.WriteFile(t, "[]")), "set --api-key or WEFT_API_KEY")
}

// Holding a socket detects a load balancer that closes idle connections.
func TestDoctorHoldsASocket(t *testing.T) {
	t.Parallel()
	s := weft.Start(t, clitest.WithSecret, "--ping-interval", "200ms")
	hold := func(code int, url, want string, more ...string) {
		t.Helper()
		args := append([]string{"doctor", "--format", "json", "--url", url}, more...)
		if got, out, stderr := weft.Run(t, clitest.WithSecret, args...); got != code || !strings.Contains(out, want) {
			t.Errorf("status %d, %s%s; want %d, %q", got, out, stderr, code, want)
		}
	}
	hold(0, "ws://"+s.Listen, "between two pings")
	hold(1, "ws://"+s.Listen, "fewer than two pings arrived in 50ms", "--hold", "50ms")
	rarePings := weft.Start(t, clitest.WithSecret) // pings every 25 s
	hold(2, "ws://"+idleClosingProxy(t, rarePings.Listen, 2*time.Second), "the socket was closed after")
}

// idleClosingProxy is a load balancer that closes a connection when the server has been silent for a
// while.
func idleClosingProxy(t *testing.T, to string, idle time.Duration) (address string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() {
		client, err := l.Accept()
		if err != nil {
			return
		}
		defer client.Close()
		server, err := net.Dial("tcp", to)
		if err != nil {
			return
		}
		running.Go(func() { _, _ = io.Copy(server, client) })
		defer server.Close()
		for buf := make([]byte, 4096); ; {
			_ = server.SetReadDeadline(time.Now().Add(idle))
			n, err := server.Read(buf)
			if err != nil {
				return
			}
			if _, err := client.Write(buf[:n]); err != nil {
				return
			}
		}
	})
	t.Cleanup(func() {
		l.Close()
		running.Wait()
	})
	return l.Addr().String()
}

func TestDoctorSaysWhatItSkipped(t *testing.T) {
	ready := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "ok\nrooms: ok\n") }))
	defer ready.Close()
	examine := func(format string, more ...string) string {
		_, out, _ := weft.Run(t, nil, append([]string{"doctor", "--api-url", ready.URL, "--format", format}, more...)...)
		return out
	}
	contains(t, examine("text"), "skipped  redis ", "not checked, since no Redis was given", "--redis-url", "--archive-url", "--join", "--url")
	contains(t, examine("nagios"), "; not checked: redis, archive, ports, idle timeout |")
	contains(t, examine("prometheus"), `weft_doctor_skipped{check="redis",at=""} 1`)

	_, url := newArchive(t)
	var report struct {
		Findings, Skipped []struct{ Check, Status, Todo string }
	}
	if err := json.Unmarshal([]byte(examine("json", "--archive-url", url)), &report); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, f := range report.Findings {
		got = append(got, f.Check)
	}
	for _, f := range report.Skipped {
		if got = append(got, f.Status+" "+f.Check); f.Todo == "" {
			t.Errorf("%s does not say how to have it checked", f.Check)
		}
	}
	if want := "archive, descriptors, server, skipped redis, skipped ports, skipped idle timeout"; strings.Join(got, ", ") != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestDoctorNamesTheCauseOfAnOverload(t *testing.T) {
	t.Parallel()
	s := weft.Start(t, nil, "--dev", "--store", "memory")
	_, healthy, _ := clitest.Get(t, s.Admin, "/metrics")
	for cause, want := range map[string]string{"node": "short of CPU", "redis": "Redis answers slowly", "none": ""} {
		series := `weft_overloaded{cause="` + cause + `"} `
		pages := map[string]string{"/readyz": "ok", "/metrics": strings.Replace(healthy, series+"0", series+"1", 1)}
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.WriteString(w, pages[r.URL.Path])
		}))
		t.Cleanup(node.Close)
		code, out, _ := weft.Run(t, nil, "doctor", "--api-url", node.URL)
		warns := code == 1 && strings.Contains(out, "overloaded")
		if warns != (want != "") || !strings.Contains(out, want) {
			t.Errorf("cause %s: status %d\n%s", cause, code, out)
		}
	}
}

// A managed service hides CONFIG, and persists its data in its own way.
func TestDoctorPassesWhereAppendOnlyCannotBeSet(t *testing.T) {
	t.Parallel()
	url := clitest.StartRedis(t, "--appendonly", "no", "--rename-command", "config", "")
	code, out, _ := weft.Run(t, map[string]string{"WEFT_REDIS_URL": url}, "doctor")
	objections := regexp.MustCompile(`(?m)^(?:warning|error) +(\w+ \w*)`).FindAllStringSubmatch(out, -1)
	onlyTimes := !slices.ContainsFunc(objections, func(line []string) bool { return line[1] != "redis latency" }) // a busy machine is slow
	if !onlyTimes || (code == 0) != (len(objections) == 0) || !strings.Contains(out, "turn on persistence or a replica") {
		t.Errorf("status %d:\n%s", code, out)
	}
}
