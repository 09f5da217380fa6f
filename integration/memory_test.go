package integration

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// These tests put a server under memory pressure. They check its peak memory, and that a bystander
// in another room is still served.

const (
	memoryLimit = "1GiB"
	// maxMemory bounds the whole process's memory under that limit.
	maxMemory = 1536 << 20
	// unauthenticatedMemory bounds its memory for connections without a grant.
	unauthenticatedMemory = 128 << 20
	// attackFor is the duration of an attack.
	attackFor = 12 * time.Second
)

// peak returns a process's peak memory in bytes.
func peak(t testing.TB, s *server) int {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.PID()))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(status)) {
		kib := 0
		if _, err := fmt.Sscanf(line, "VmHWM: %d kB", &kib); err == nil {
			return kib << 10
		}
	}
	t.Fatal("this system does not report peak memory use")
	return 0
}

func expectPeak(t *testing.T, s *server, maxResident int) {
	t.Helper()
	got := peak(t, s)
	record(t, peakRSS, fmt.Sprintf("%d MiB", got>>20))
	if got > maxResident {
		t.Errorf("the server took %d MiB, more than %d", got>>20, maxResident>>20)
	}
}

// largeRoom writes a room of the given size to a data folder.
func largeRoom(t *testing.T, dir, room string, mib int) {
	t.Helper()
	f, err := os.Create(filepath.Join(dir, room+".json"))
	if err != nil {
		t.Fatal(err)
	}
	w := bufio.NewWriter(f)
	text := strings.Repeat("x", 64<<10)
	for i := range mib * 16 {
		fmt.Fprintf(w, `%s"k%d/A":{"_exists":true,"t":%q}`, [2]string{`{"timestamp":1,"state":{`, ","}[min(i, 1)], i, text)
	}
	for i := range mib * 16 {
		fmt.Fprintf(w, `%s"k%d/A":{"_exists":1,"t":1}`, [2]string{`},"timestamps":{`, ","}[min(i, 1)], i)
	}
	fmt.Fprint(w, "}}")
	if err := w.Flush(); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
}

// crowd runs n attackers for attackFor.
func crowd(n int, attack func(i int, until time.Time)) {
	var all sync.WaitGroup
	until := time.Now().Add(attackFor)
	for i := range n {
		all.Go(func() {
			for time.Now().Before(until) {
				attack(i, until)
			}
		})
	}
	all.Wait()
}

// connect returns an upgraded socket, or nil if the server refuses it or the connection breaks.
func connect(t testing.TB, url string, until time.Time, frames ...string) *rawConn {
	c := rawDial(t, url, frames...)
	_ = c.SetDeadline(until.Add(time.Second))
	response, err := http.ReadResponse(c.in, nil)
	if err != nil || response.StatusCode != http.StatusSwitchingProtocols {
		c.Close()
		time.Sleep(100 * time.Millisecond) // back off like a real client
		return nil
	}
	return c
}

func TestMemorySlowReadersOfLargeRoom(t *testing.T) {
	dir := t.TempDir()
	largeRoom(t, dir, "large", 240)
	s := startWeft(t, dir, "--memory-limit", memoryLimit)
	stop := bystanderWithin(t, s, bound(50*time.Millisecond, stalled), waitTimeout)
	crowd(20, func(i int, until time.Time) {
		c := connect(t, s.url("large", fmt.Sprint("reader", i), token("large", false, time.Hour)), until,
			canvas.Hello)
		if c == nil {
			return
		}
		defer c.Close()
		for time.Now().Before(until) {
			if _, err := io.CopyN(io.Discard, c.in, 16<<10); err != nil {
				return
			}
			time.Sleep(100 * time.Millisecond)
		}
	})
	stop()
	expectPeak(t, s, maxMemory)
}

// unfinished sends most of a long message in fragments, and then only pongs.
func unfinished(c *rawConn, until time.Time) {
	go io.Copy(io.Discard, c.in) // ends with the connection
	piece := appendFrame(nil, 0, make([]byte, 1<<20))
	piece[0] = 0 // not the final fragment
	first := append([]byte{1}, piece[1:]...)
	for i := range 31 {
		if i > 0 {
			first = piece
		}
		if _, err := c.Write(first); err != nil {
			return
		}
	}
	for time.Now().Before(until) {
		if _, err := c.Write(appendFrame(nil, 10, nil)); err != nil {
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
}

func TestMemoryUnfinishedMessages(t *testing.T) {
	for _, mayWrite := range []bool{false, true} {
		t.Run(fmt.Sprintf("may write %v", mayWrite), func(t *testing.T) {
			s := startWeft(t, t.TempDir(), "--memory-limit", memoryLimit)
			stop := bystander(t, s)
			crowd(40, func(i int, until time.Time) {
				if c := connect(t, s.url("r", fmt.Sprint("c", i), token("r", mayWrite, time.Hour)), until); c != nil {
					defer c.Close()
					unfinished(c, until)
				}
			})
			stop()
			expectPeak(t, s, maxMemory)
		})
	}
}

func TestMemoryClientsWaitingForSlowWebhook(t *testing.T) {
	gone := make(chan struct{})
	webhook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); strings.Contains(string(body), `"bystander"`) {
			fmt.Fprint(w, `{"permissions":"readwrite"}`)
			return
		}
		select {
		case <-gone:
		case <-r.Context().Done():
		}
	}))
	defer webhook.Close()
	defer close(gone)
	addr, admin := freeAddr(t), freeAddr(t)
	cmd := exec.Command(need(t, weftBinary), "serve", "--listen", addr, "--admin-listen", admin, "--store", "memory",
		"--auth-webhook-url", webhook.URL, "--memory-limit", memoryLimit)
	cmd.Env = program.Environment()
	s := launch(t, "weft", cmd, "")
	s.addr, s.admin = addr, "http://"+admin
	awaitReady(t, s)
	stop := bystander(t, s)
	crowd(40, func(i int, until time.Time) {
		c, err := net.Dial("tcp", addr)
		if err != nil {
			t.Error(err)
			return
		}
		defer c.Close()
		_ = c.SetDeadline(until)
		fmt.Fprintf(c, "GET /?roomId=r&clientId=c%d&token=x HTTP/1.1\r\nHost: h\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"+
			"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n", i)
		unfinished(&rawConn{c.(*net.TCPConn), bufio.NewReader(c)}, until)
	})
	stop()
	expectPeak(t, s, unauthenticatedMemory)
}

func TestMemoryManyLargeMessagesAtOnce(t *testing.T) {
	s := startWeft(t, t.TempDir(), "--memory-limit", memoryLimit)
	stop := bystander(t, s)
	message := appendFrame(nil, 1, fmt.Appendf(nil, `{"type":"patch","messageId":"m","documentPatches":[{"k/A":{"_exists":true,"t":"%s"}}]}`, strings.Repeat("x", 32<<20-1000)))
	crowd(50, func(i int, until time.Time) {
		room := fmt.Sprint("r", i)
		c := connect(t, s.url(room, "c", token(room, true, time.Hour)), until)
		if c == nil {
			return
		}
		defer c.Close()
		go io.Copy(io.Discard, c.in)
		_, _ = c.Write(message) // on failure the next write fails too
		for time.Now().Before(until) {
			if _, err := c.Write(appendFrame(nil, 10, nil)); err != nil {
				return
			}
			time.Sleep(50 * time.Millisecond)
		}
	})
	stop()
	expectPeak(t, s, maxMemory)
}

// Each request is short, but needs its own quarter-megabyte response.
func TestMemoryManyUnreadResponses(t *testing.T) {
	dir := t.TempDir()
	f, err := os.Create(filepath.Join(dir, "small.json"))
	if err != nil {
		t.Fatal(err)
	}
	fmt.Fprintf(f, `{"timestamp":1,"state":{"k/A":{"_exists":true,"t":%q}},"timestamps":{"k/A":{"_exists":1,"t":1}}}`, strings.Repeat("x", 230<<10))
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	s := startWeft(t, dir, "--memory-limit", memoryLimit)
	stop := bystander(t, s)
	ask := appendFrame(nil, 1, []byte(canvas.Hello))
	crowd(300, func(i int, until time.Time) {
		c := connect(t, s.url("small", fmt.Sprint("c", i), token("small", false, time.Hour)), until)
		if c == nil {
			return
		}
		defer c.Close()
		for time.Now().Before(until) {
			if _, err := c.Write(ask); err != nil {
				return
			}
			time.Sleep(20 * time.Millisecond)
		}
	})
	stop()
	expectPeak(t, s, maxMemory)
}

// With more connections than the open file limit, admin requests are still answered, rooms are
// still saved, and clients can still join.
func TestUnauthenticatedClientsCannotExhaustDescriptors(t *testing.T) {
	dir := t.TempDir()
	addr, admin := freeAddr(t), freeAddr(t)
	cmd := exec.Command("sh", "-c", `ulimit -n 1024 && exec "$0" "$@"`, need(t, weftBinary), "serve", "--listen", addr, "--admin-listen", admin,
		"--data-dir", dir, "--save-interval", "100ms")
	s := launch(t, "weft", cmd, dir)
	s.addr, s.admin = addr, "http://"+admin
	awaitReady(t, s)
	for range 1100 {
		c, err := net.DialTimeout("tcp", addr, waitTimeout)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
	}
	if code, _, err := get(s.admin + "/livez"); err != nil || code != http.StatusOK {
		t.Errorf("/livez: %d, %v", code, err)
	}
	c := join(t, s, "r", "c")
	c.mustPatch(t, "m", `[{"k/A":{"_exists":true,"n":1}}]`)
	poll.Until(t, "the room to be saved", func() bool { return roomFile(t, dir, "r") != nil })
	if !strings.Contains(s.Log.String(), "max-connections") {
		t.Errorf("no warning that the socket limit cannot be reached: %s", s.Log)
	}
}
