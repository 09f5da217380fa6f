//go:build platform

package platform

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
)

// Every operation of the API gets the largest input that a node takes, and larger ones. The operations come from the API's
// description, so a new one is tested too, or fails the test until it has inputs.
func TestNoRequestKillsANode(t *testing.T) {
	weft, err := program.Weft(t.TempDir())
	must(t, err)
	rules := filepath.Join(t.TempDir(), "rules.yaml")
	must(t, os.WriteFile(rules, []byte("extends: woven-canvas\nmaxEntities: 0\n"), 0o600))
	app := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(app.Close)
	webhookSecret := filepath.Join(t.TempDir(), "webhook-secret")
	must(t, os.WriteFile(webhookSecret, []byte("whsec_"+base64.StdEncoding.EncodeToString([]byte(secret))), 0o600))
	args := func(t *testing.T, more ...string) []string {
		archive := "file://" + t.TempDir()
		initArchive(t, weft, archive)
		return append(more, "--auth-jwt-secret", secret, "--archive-url", archive, "--memory-limit", fmt.Sprint(requestsLimit), "--room-idle-timeout", "1s",
			"--webhook-url", app.URL, "--webhook-secret-file", webhookSecret, "--webhook-allow-private")
	}
	t.Run("one node", func(t *testing.T) {
		t.Parallel()
		node, err := local.NewSingle(weft, t.TempDir(), args(t)...)
		must(t, err)
		node.Launcher = containerOrNone(t)
		must(t, node.Start(t.Context()))
		t.Cleanup(node.Stop)
		sendEverything(t, weft, node)
	})
	t.Run("a cluster with rules", func(t *testing.T) {
		t.Parallel()
		program.Need(t, "redis-server")
		launchers := [][]string{containerOrNone(t), containerOrNone(t)}
		cluster, err := local.Start(t.Context(), local.Config{
			Weft: weft, Dir: t.TempDir(), Nodes: len(launchers), Args: args(t, "--rules-file", rules),
			Prepare: func(p *local.Program) {
				if !strings.HasPrefix(p.Name, "redis") {
					p.Launcher, launchers = launchers[0], launchers[1:]
				}
			},
		})
		must(t, err)
		t.Cleanup(cluster.Close)
		poll.Until(t, "both nodes to own partitions", func() bool {
			return !slices.ContainsFunc(cluster.Nodes, func(n *local.Node) bool { return metric(t, "weft_cluster_owned_partitions", n) < partitions/3 })
		})
		sendEverything(t, weft, cluster.Nodes...)
	})
}

// requestsContainer is the memory that the kernel allows a node, of which the node takes three quarters.
const requestsContainer, requestsLimit = 128 << 20, 96 << 20

// containerOrNone is like limitMemory. Without cgroups it returns nil, and only the peaks are checked.
func containerOrNone(t *testing.T) []string {
	launcher, err := tryLimitMemory(t, requestsContainer)
	if err != nil {
		t.Logf("no cgroup: %v", err)
	}
	return launcher
}

// operation is an entry of the API's description.
type operation struct {
	method, path string

	ID         string `json:"operationId"`
	Parameters []struct{ Name string }
	Body       struct{ Content map[string]any } `json:"requestBody"`
}

// backend calls the API of the first of some nodes. Each input gets a room of its own, which any of them may own.
type backend struct {
	t     *testing.T
	nodes []*local.Node
	rooms int
	last  string // describes the latest request
}

func sendEverything(t *testing.T, weft string, nodes ...*local.Node) {
	var description struct {
		Paths map[string]map[string]operation
	}
	_, text, err := program.Get(t.Context(), "http://"+nodes[0].Admin+"/v1/openapi.json")
	must(t, err)
	must(t, json.Unmarshal([]byte(text), &description))
	var all []operation
	for _, path := range slices.Sorted(maps.Keys(description.Paths)) {
		for _, method := range slices.Sorted(maps.Keys(description.Paths[path])) {
			o := description.Paths[path][method]
			o.method, o.path = strings.ToUpper(method), path
			all = append(all, o)
		}
	}
	b, inputs := &backend{t: t, nodes: nodes}, largeBodies()
	for _, o := range all {
		for kind := range o.Body.Content {
			b.sendBodies(o, kind, inputs[o.ID+" "+kind])
			delete(inputs, o.ID+" "+kind)
		}
	}
	for name := range inputs {
		t.Errorf("the API has no operation %s", name)
	}
	for _, name := range slices.Sorted(maps.Keys(boards)) {
		b.useLargestRoom(name, all)
	}
	b.deleteSeveralAtOnce("")
	b.deleteSeveralAtOnce("?erase=true")
	b.revertDeletionOfEverything()
	for _, board := range []string{"notes", "long texts", "strokes"} {
		b.importLargest(weft, board)
	}
}

// gzipBomb is a short body that inflates to twice a node's memory.
var gzipBomb = sync.OnceValue(func() string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	for range 2 * requestsContainer >> 20 {
		_, _ = w.Write(bytes.Repeat([]byte(" "), 1<<20)) // writing to memory cannot fail
	}
	_ = w.Close()
	return b.String()
})

// sendBodies sends an operation its largest inputs. Without any, it must refuse a megabyte.
func (b *backend) sendBodies(o operation, kind string, inputs map[string]input) {
	contentType := []string{"Content-Type", kind}
	room := b.newRoom(o)
	if status, text := b.call(o.method, o.pathIn(room), gzipBomb(), append(contentType, "Content-Encoding", "gzip")...); status/100 == 2 && o.ID != "putFile" {
		b.t.Errorf("%s, gzip: %d %s", o.ID, status, text)
	}
	if inputs == nil {
		status, text := b.call(o.method, o.pathIn(room), strings.Repeat(" ", 1<<20)+"{}", contentType...)
		if status != http.StatusRequestEntityTooLarge {
			b.t.Errorf("%s takes a large body (%d %s); add its inputs to largeBodies", o.ID, status, text)
		}
	}
	b.erase(room)
	for _, name := range slices.Sorted(maps.Keys(inputs)) {
		room := b.newRoom(o)
		b.largest(o.ID+", "+name, o.method, o.pathIn(room), inputs[name], contentType...)
		b.erase(room)
	}
}

// useLargestRoom creates the largest room of a kind, and has every operation read or replace it.
func (b *backend) useLargestRoom(board string, all []operation) {
	room := b.nextRoom()
	path := "/v1/rooms/" + room
	text := b.largest("a room of "+board, "PUT", path+"?repair=true", around(`{"timestamp":1,"state":{`, `}}`)[board])
	now := time.Now().UTC().Format(time.RFC3339Nano)
	readAll := func() {
		for _, o := range all {
			if o.Body.Content != nil || o.method == "DELETE" || !strings.Contains(o.path, "{room}") {
				continue
			}
			b.call(o.method, o.pathIn(room), "")
			for _, p := range o.Parameters {
				if query, ok := map[string]string{"at": "at=" + now, "since": "since=0", "until": "since=0&until=" + now}[p.Name]; ok {
					b.call(o.method, o.pathIn(room)+"?"+query, "")
				}
			}
		}
	}
	post := func(action, body string) {
		status, _ := b.call("POST", path+"/"+action, body)
		b.t.Logf("%s, %s %s: %d", board, action, body, status)
	}
	readAll()
	post("versions", `{"name":"v","at":"`+now+`"}`)
	for _, body := range []string{`{"to":"copy"}`, `{"to":"copy","version":"v"}`} {
		post("copy", body)
		b.erase("copy")
	}
	post("restore", `{"version":"v"}`)
	b.deleteEverything(path, text)
	post("revert", `{"clientId":"bob","from":"`+now+`"}`)
	post("restore", `{"version":"v","dryRun":true}`)
	post("restore", `{"version":"v"}`)
	readAll()
	b.erase(room)
	b.t.Logf("%s: peaks %v MiB", board, b.peaks())
}

// deleteEverything has bob delete the components of a document, and returns their number.
func (b *backend) deleteEverything(path, text string) int {
	var document struct{ State map[string]json.RawMessage }
	must(b.t, json.Unmarshal([]byte(text), &document))
	for keys := range slices.Chunk(slices.Collect(maps.Keys(document.State)), 20_000) {
		deletions := `{"documentPatches":[{"` + strings.Join(keys, `":{"_exists":false},"`) + `":{"_exists":false}}],"clientId":"bob"}`
		b.call("PATCH", path+"/document", deletions)
	}
	return len(document.State)
}

// deleteSeveralAtOnce deletes more of the largest rooms than the nodes can hold, as the removal of a customer does.
func (b *backend) deleteSeveralAtOnce(query string) {
	paths := []string{"/v1/rooms/" + b.nextRoom()}
	text := b.largest("a room to delete", "PUT", paths[0]+"?repair=true", around(`{"timestamp":1,"state":{`, `}}`)["tiny components"])
	for range 5 {
		paths = append(paths, "/v1/rooms/"+b.nextRoom())
		b.call("PUT", paths[len(paths)-1]+"?repair=true", text)
	}
	var all sync.WaitGroup
	for _, path := range paths {
		all.Go(func() {
			b.t.Run("DELETE", func(t *testing.T) {
				own := &backend{t: t, nodes: b.nodes}
				own.call("DELETE", path+query, "")
				if status, text := own.call("GET", path, ""); status != http.StatusNotFound {
					t.Errorf("%s after its deletion: %d %s", path, status, text)
				}
			})
		})
	}
	all.Wait()
	b.t.Logf("several deletions%s: peaks %v MiB", query, b.peaks())
}

// revertDeletionOfEverything checks that the largest board that the node takes can be brought back. A refusal would keep
// the node alive too.
func (b *backend) revertDeletionOfEverything() {
	path := "/v1/rooms/" + b.nextRoom()
	text := b.largest("a board to revert", "PUT", path+"?repair=true", around(`{"timestamp":1,"state":{`, `}}`)["notes"])
	now := time.Now().UTC().Format(time.RFC3339Nano)
	created := fmt.Sprintf(`"created":%d,`, b.deleteEverything(path, text))
	if status, answer := b.call("POST", path+"/revert", `{"clientId":"bob","from":"`+now+`"}`); !strings.Contains(answer, created) {
		b.t.Errorf("the revert of a board with %d bytes: %d %s", len(text), status, answer)
	}
}

// importLargest imports the largest board of a kind that the nodes can hold, which no single request can carry.
func (b *backend) importLargest(weft, board string) {
	room := b.nextRoom()
	file := filepath.Join(b.t.TempDir(), room+".json")
	for size := requestsLimit / 3; ; size = size * 9 / 10 {
		must(b.t, os.WriteFile(file, []byte(`{"timestamp":1,"state":{`+boards[board](size)+`}}`), 0o600))
		out, err := exec.CommandContext(b.t.Context(), weft, "import", file, "--api-url", b.nodes[0].Admin).CombinedOutput()
		if inParts := bytes.Contains(out, []byte("in parts")); inParts != (err == nil) { // it is refused whole, or completed
			b.t.Fatalf("the import of %s with %d bytes: %v: %.1000s", board, size, err, out)
		}
		if err == nil {
			b.call("GET", "/v1/rooms/"+room, "") // which checks the peaks
			b.t.Logf("the import of %s with %d KiB: peaks %v MiB", board, size>>10, b.peaks())
			b.erase(room)
			return
		}
	}
}

func (o operation) pathIn(room string) string {
	path := regexp.MustCompile(`{\w+}`).ReplaceAllString(strings.Replace(o.path, "{room}", room, 1), "a")
	if o.ID == "createRoom" {
		path += "?repair=true"
	}
	return path
}

// nextRoom returns a new id, and restarts the peaks, which the previous call has checked.
func (b *backend) nextRoom() string {
	for _, n := range b.nodes {
		_ = os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", n.PID()), []byte("5"), 0) // only the log depends on it
	}
	b.rooms++
	return fmt.Sprint("room", b.rooms)
}

// newRoom returns a new id, whose room exists unless the operation creates it.
func (b *backend) newRoom(o operation) string {
	room := b.nextRoom()
	if o.ID != "createRoom" {
		b.call("PUT", "/v1/rooms/"+room, "")
	}
	return room
}

func (b *backend) erase(room string) {
	b.call("DELETE", "/v1/rooms/"+room+"?erase=true&closedFor=0s", "")
}

var neededMiB = regexp.MustCompile(`needs about (\d+) MiB`)

// largest sends ever smaller inputs until one is not too large, and returns that.
func (b *backend) largest(what, method, path string, build input, headers ...string) string {
	for size := float64(requestsLimit) / 3; size > 1<<10; {
		body := build(int(size))
		status, text := b.call(method, path, body, headers...)
		if status != http.StatusRequestEntityTooLarge {
			b.t.Logf("%s: %d for %d KiB; peaks %v MiB", what, status, len(body)>>10, b.peaks())
			return body
		}
		shrink := 0.7
		if need := neededMiB.FindStringSubmatch(text); need != nil { // get close to what just fits
			mib, _ := strconv.ParseFloat(need[1], 64)
			shrink = min(0.95, 0.95*(requestsLimit>>20)/mib)
		}
		size *= shrink
	}
	b.t.Fatalf("%s: every input is too large", what)
	return ""
}

// call sends a request until the node has no more reason to delay it. An idle node must take it or refuse it for good.
func (b *backend) call(method, path, body string, headers ...string) (status int, text string) {
	b.t.Helper()
	b.last = fmt.Sprintf("%s %s with %d bytes: %.80s", method, path, len(body), strings.ToValidUTF8(body[:min(len(body), 80)], ""))
	poll.Until(b.t, "a final answer to "+b.last, func() bool {
		r, err := http.NewRequestWithContext(b.t.Context(), method, "http://"+b.nodes[0].Admin+path, strings.NewReader(body))
		must(b.t, err)
		r.Header.Set("Content-Type", "application/json")
		for pair := range slices.Chunk(headers, 2) {
			r.Header.Set(pair[0], pair[1])
		}
		answer, err := http.DefaultClient.Do(r)
		if err == nil {
			defer answer.Body.Close()
			head, _ := io.ReadAll(io.LimitReader(answer.Body, 1<<10)) // the rest has the same error
			status, text = answer.StatusCode, string(head)
			_, err = io.Copy(io.Discard, answer.Body)
		}
		if peaks := b.peaks(); err != nil || slices.Max(peaks) > requestsContainer>>20 {
			b.t.Fatalf("%s: %v; the peaks are %v MiB", b.last, err, peaks)
		}
		return status != http.StatusServiceUnavailable
	})
	if status >= 500 && status != http.StatusNotImplemented {
		b.t.Errorf("%s %s: %d %s", method, path, status, text)
	}
	return status, text
}

// peaks returns the most MiB that each node has had, without the pages of the program's file. It is 0 without Linux.
func (b *backend) peaks() (all []int) {
	for _, n := range b.nodes {
		select {
		case <-n.Exited():
			b.t.Fatalf("%s was killed; the last request was %s:\n%s", n.Name, b.last, n.Log.Tail(1<<10))
		default:
		}
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.PID()))
		var peak, file int
		for line := range strings.Lines(string(status)) {
			_, _ = fmt.Sscanf(line, "VmHWM: %d kB", &peak)
			_, _ = fmt.Sscanf(line, "RssFile: %d kB", &file)
		}
		all = append(all, (peak-file)>>10)
	}
	return all
}
