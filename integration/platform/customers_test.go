//go:build platform

package platform

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/testutil/storeserver"
	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// shell runs commands in one folder, as an operator does.
type shell struct {
	t   *testing.T
	dir string
	env []string
}

func (s shell) with(env ...string) shell {
	s.env = slices.Concat(s.env, env)
	return s
}

func (s shell) at(node *local.Node) shell { return s.with("WEFT_API_URL=http://" + node.Admin) }

// try returns a script's standard output, and an error that has its standard error.
func (s shell) try(script, input string) (string, error) {
	cmd := exec.CommandContext(s.t.Context(), "bash", "-euc", script)
	cmd.Dir, cmd.Env, cmd.Stdin = s.dir, s.env, strings.NewReader(input)
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%s: %w: %s", script, err, exit.Stderr)
	}
	return string(out), err
}

func (s shell) run(script string) string {
	s.t.Helper()
	out, err := s.try(script, "")
	must(s.t, err)
	return out
}

func (s shell) refuses(script, message string) {
	s.t.Helper()
	if out, err := s.try(script, ""); err == nil || !strings.Contains(err.Error(), message) {
		s.t.Errorf("%s: got %q and %v, want an error with %q", script, out, err, message)
	}
}

func (s shell) prints(script, want string) {
	s.t.Helper()
	if got := strings.Join(strings.Fields(s.run(script)), " "); got != want {
		s.t.Errorf("%s: got %q, want %q", script, got, want)
	}
}

func (s shell) notesUnmatchedPrefix(command string) {
	s.t.Helper()
	if out := s.run(command + " --prefix 'acme/*' 2>&1"); !strings.Contains(out, "a prefix is no pattern") {
		s.t.Errorf("%s with a prefix that finds no room prints %q", command, out)
	}
}

func (s shell) findsRooms(command string) {
	s.t.Helper()
	if out := s.run(command + " 2>&1"); strings.Contains(out, "a prefix is no pattern") {
		s.t.Errorf("%s prints %q", command, out)
	}
}

func (s shell) usage(flags string) (u apiv1.Usage) {
	s.t.Helper()
	must(s.t, json.Unmarshal([]byte(s.run("weft usage --json "+flags)), &u))
	return u
}

const listIDs = "| tail -n +2 | cut -d' ' -f1"

// twoCustomers makes acme's rooms, of which one is deleted and one has only a file, the room of a customer whose name is longer,
// and a prefix that has only a file.
const twoCustomers = `
echo '[{"n/Note":{"_exists":true,"text":"hello","image":"plan"}}]' > note.json
head -c 1000 /dev/zero > plan
for room in acme/plan-7 acme/old acme2/plan; do
  curl -fsS -X PUT "$WEFT_API_URL/v1/rooms/${room/\//%2F}"
  weft patch $room --file note.json
  weft files put $room plan plan
  [ -z "$ARCHIVE" ] || weft versions $room --save first
done
weft files put acme/draft plan plan
weft files put drafts/plan plan plan
weft delete acme/old
`

func TestManyCustomers(t *testing.T) {
	weft, err := program.Weft(t.TempDir())
	must(t, err)
	// Each returns the URL of a new, empty location.
	locations := map[string]func(*testing.T) string{
		"data folder": nil,
		"folder":      func(t *testing.T) string { return "file://" + t.TempDir() },
		"bucket":      startBucket,
		"postgres":    func(t *testing.T) string { return storeserver.Postgres(t).URL("postgres") },
	}
	for name, location := range locations {
		for _, nodes := range []int{1, 2} {
			if location != nil || nodes == 1 {
				t.Run(fmt.Sprintf("%s on %d", name, nodes), func(t *testing.T) { followCustomersPage(t, weft, nodes, location) })
			}
		}
	}
}

// startSite starts a single node or a cluster, and returns one of its nodes.
func startSite(t *testing.T, weft string, nodes int, archive string) *local.Node {
	args := []string{"--auth-jwt-secret", secret, "--rules", "{maxEntities: 100}"}
	if archive != "" {
		args = append(args, "--archive-url", archive, "--archive-interval", "1s")
	}
	if nodes == 1 {
		node, err := local.NewSingle(weft, t.TempDir(), args...)
		must(t, err)
		t.Cleanup(node.Stop)
		must(t, node.Start(t.Context()))
		return node
	}
	cluster, err := local.Start(t.Context(), local.Config{Weft: weft, Dir: t.TempDir(), Nodes: nodes, Args: args})
	must(t, err)
	t.Cleanup(cluster.Close)
	return cluster.Nodes[0]
}

func followCustomersPage(t *testing.T, weft string, nodes int, location func(*testing.T) string) {
	page, err := os.ReadFile("../../docs/customers.md")
	must(t, err)
	var blocks []string
	for _, m := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllSubmatch(page, -1) {
		blocks = append(blocks, string(m[1]))
	}
	if words := len(strings.Fields(string(page))); len(blocks) != 7 || words > 800 {
		t.Fatalf("the page has %d blocks of commands and %d words", len(blocks), words)
	}
	look, newKey, readUsage, token, copyArchive, exportImport, erase := blocks[0], blocks[1], blocks[2], blocks[3], blocks[4], blocks[5], blocks[6]

	var archive string
	if location != nil {
		archive = location(t)
		initArchive(t, weft, archive)
	}
	node, other := startSite(t, weft, nodes, archive), startSite(t, weft, 1, "")
	env := program.Environment("PATH="+filepath.Dir(weft)+":"+os.Getenv("PATH"), "WEFT_AUTH_JWT_SECRET="+secret, "ARCHIVE="+archive, "OTHER_API=http://"+other.Admin)
	sh := shell{t, t.TempDir(), env}.at(node)
	sh.run(twoCustomers)

	if out := sh.run(look + newKey); !strings.Contains(out, "acme/plan-7") || !strings.Contains(out, "rooms: 1 checked") || strings.Contains(out, "acme2") {
		t.Errorf("the first commands print:\n%s", out)
	}
	sh.prints("weft rooms --prefix acme/ --deleted"+listIDs, "acme/old acme/plan-7")

	reader, err := canvas.DialWithRetry(t.Context(), canvas.URL("ws://"+node.Addr, "acme/plan-7", "ada", strings.TrimSpace(sh.run(token))))
	must(t, err)
	defer func() { _ = reader.CloseNow() }()
	must(t, reader.Send(t.Context(), canvas.Hello))
	must(t, reader.ReadUntil(t.Context(), "hello"))
	var used apiv1.Usage
	must(t, json.Unmarshal([]byte(sh.run(readUsage)), &used))
	fileBytes := int64(1000)
	if archive != "" { // which keeps a deleted room's files
		fileBytes = 2000
	}
	if used.Rooms != 1 || used.Sessions != 1 || used.DocumentBytes == 0 || used.FileBytes != fileBytes || (used.HistoryBytes > 0) != (archive != "") {
		t.Errorf("acme uses %+v", used)
	}
	neighbour := sh.usage("--prefix acme2/")

	if archive != "" {
		poll.Within(t, waitTimeout, "the deletion to be archived", func() bool {
			return strings.Contains(sh.run(`weft export acme/old --archive-url "$ARCHIVE" --dir $(mktemp -d ./XXXX)`), "1 deleted")
		})
		target := location(t)
		copying := sh.with("COPY=" + target)
		copying.run(copyArchive + copyArchive + `weft archive verify --archive-url "$COPY"`)
		copying.refuses(`weft archive copy --archive-url "$ARCHIVE" --to "$COPY" --prefix acme2/`, "another prefix")
		second := sh.with("COPY=" + location(t))
		second.refuses(`weft archive copy --archive-url "$ARCHIVE" --to "$COPY" --prefix 'acme/*'`, "a prefix is no pattern")
		second.refuses(`weft archive copy --archive-url "$ARCHIVE" --to "$COPY" --prefix acme`, "letter or digit")
		second.findsRooms(`weft archive copy --archive-url "$ARCHIVE" --to "$COPY" --prefix drafts/`)
		moved := sh.at(startSite(t, weft, nodes, target))
		moved.prints("weft rooms --deleted"+listIDs, "acme/old acme/plan-7")
		moved.run("weft restore acme/old --version first; for room in old plan-7 draft; do weft files get acme/$room plan got; cmp got plan; done")
		moved.refuses("weft files get acme2/plan plan got", "no such file")
	}

	sh.notesUnmatchedPrefix("weft usage")
	sh.findsRooms("weft usage --prefix acme/")
	sh.notesUnmatchedPrefix("weft check")
	sh.notesUnmatchedPrefix("weft export --dir none")
	sh.findsRooms("weft export --dir draft --prefix drafts/") // which has only a file
	sh.run(exportImport)
	sh.at(other).prints("weft rooms"+listIDs, "acme/plan-7")
	sh.at(other).run("weft files get acme/plan-7 plan got; weft files get acme/draft plan got")
	sh.at(other).refuses("weft files get acme2/plan plan got", "no such file")

	sh.refuses("weft delete --erase", "--prefix")
	sh.refuses("weft delete --prefix acme --erase --yes", "letter or digit")
	sh.refuses("weft delete --prefix '' --erase --yes", "is empty")
	sh.refuses(erase, "erase 3 rooms")
	sh.refuses(erase, "[y/N] \nweft: nothing was erased")
	sh.notesUnmatchedPrefix("weft delete --erase --yes")
	sh.prints("weft rooms"+listIDs, "acme/plan-7 acme2/plan")
	for range 2 {
		if out, err := sh.try(erase, "yes\n"); err != nil || out != "rooms: 3 erased\n" {
			t.Errorf("the erasure prints %q: %v", out, err)
		}
	}
	for _, id := range []string{"acme/plan-7", "acme/old", "acme/draft"} {
		sh.refuses("weft files get "+id+" plan got", "no such file")
	}
	if left := sh.usage("--prefix acme/"); left != (apiv1.Usage{}) {
		t.Errorf("an erased customer uses %+v", left)
	}
	if all := sh.usage(""); all.Rooms != 1 || all.DocumentBytes != neighbour.DocumentBytes || all.FileBytes != 1000 {
		t.Errorf("the other customer used %+v, and now uses %+v", neighbour, all)
	}
	sh.prints("weft delete --prefix acme2/ --yes; weft rooms"+listIDs, "rooms: 1 deleted")
	if out := sh.run("weft delete --prefix acme2/ 2>&1"); !strings.Contains(out, "--erase takes too") {
		t.Errorf("the deletion of deleted rooms prints %q", out)
	}

	sh.run(`curl -fsS -X PUT "$WEFT_API_URL/v1/rooms/plain%2Fplan"`) // which has no files
	sh.findsRooms("weft export --dir plain --prefix plain/")
	sh.findsRooms("weft check --prefix plain/")
}
