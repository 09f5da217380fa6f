package replog

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// mutation breaks one guard of production. In a Go file, shipped and broken are expressions.
type mutation struct{ name, file, shipped, broken string }

const fenceLua = "schema/scripts/fence.lua"

var mutations = []mutation{
	{"duplicate batches", "replog/replica.go", "b.Number <= mark.Number", "false"},
	{"missing batches", "replog/replica.go", "b.Number > mark.Number+1", "false"},
	{"adoption", "replog/adopt.go", "base.Position", "rep.Position"},
	{"fanout after a handover", "replog/fanout.go", "o.Late || o.ID.After(f.Delivered)", "f.Delivered == ID{}"},
	{"duplicate outputs", "replog/receiver.go", "!o.ID.After(x.seen)", "false"},
	{"missing bundles", "replog/receiver.go", "number > last+1", "false"},
	{"missing timestamps", "replog/receiver.go", "o.timestamp > next", "false"},
	{"join at a gap", "replog/receiver.go", "o.Joined || o.Close != nil", "false"},
	{"timestamps after a loss", "replog/replica.go", "b.Lossy", "false"},
	{"timestamps after an unfinished restore", "replog/void.go", "id.After(v.After)", "false"},
	{"receipts", "replog/receiver.go", "o.ID.After(x.newest)", "false"},

	{"trim bound", "replog/saving.go", "len(names) == len(rep.Changed())", "true"},
	{"save quota", "replog/schedule.go", "cost > quota", "false"},
	{"save of a long log", "replog/schedule.go", "log >= bound/longLogDivisor", "false"},
	{"save of an old log", "replog/schedule.go", "age >= oldLog", "false"},
	{"save to restore", "replog/schedule.go", "r.Immediate || restore", "r.Immediate"},
	{"save backoff", "replog/schedule.go", "now.Before(s.retryAt)", "false"},

	{"order of forwarded entries", "replog/cursor.go", "e.Before != c.After.String()", "false"},
	{"entries read twice", "replog/cursor.go", "!entries[0].ID.After(c.After)", "false"},
	{"lost tail", "replog/entry.go", "e.Before == last", "true"},
	{"smaller reads", "redisx/allowance.go", "a.Entries() / 2", "a.Entries()"},
	{"replies from a replica", "redisx/role.go", `string(text) == "replica"`, "false"},

	{"lease term", "liveness/clock.go", "began + c.term()", "began + c.ttl"},
	{"renewal interval", "liveness/clock.go", "c.ttl / renewals", "2 * c.ttl"},
	{"verification after a lapse", "liveness/clock.go", "c.Valid(now)", "true"},
	{"lease expiry", "liveness/judge.go", "score > s.Now", "score > 0"},
	{"grace after an outage", "liveness/judge.go", "now.Before(j.graceUntil)", "false"},
	{"death without proof", "liveness/judge.go", "p.proved || long", "p.proved"},
	{"lost tombstones", "liveness/judge.go", "listed && !gone", "false"},
	{"claim from a live owner", "liveness/claim.go", "j.Dead(r.Owner)", "true"},
	{"claim after an outage", "liveness/claim.go", "!j.inGracePeriod(now)", "true"},
	{"claim of a stray partition", "liveness/claim.go", "!wanted && !stray", "!wanted"},

	{"claim compares epochs", "schema/scripts/claim.lua", "epoch ~= epoch_seen", "false"},
	{"restore that Redis has lost", "schema/scripts/claim.lua", "redis.call('HGET', meta, 'unchecked')", "false"},
	{"renewal in a full Redis", "schema/scripts/renew.lua", "redis.call('ZREM', leases, '')", ""},
	{"fence compares epochs", fenceLua, "held > mine", "false"},
	{"chain of writes", fenceLua, "link < tonumber(needed_link)", "false"},
	{"chain of entries", fenceLua, "or not has then", "then"},
	{"writes in a full Redis", fenceLua, "redis.call('HDEL', own, '')", ""},
}

// mutationEnv names the mutation that is active in a child process.
const mutationEnv = "SIMULATOR_MUTATION"

// TestSimulationNeedsEveryGuard breaks the guards in the shipped source, one at a time. Some world
// must then violate an invariant; otherwise the guard is useless or the simulator bypasses it.
func TestSimulationNeedsEveryGuard(t *testing.T) {
	if raceDetector {
		t.Skip("the mutants are built without the race detector; run this test without it")
	}
	if testing.Short() {
		t.Skip("builds and runs the mutants")
	}
	mutant := buildMutant(t)
	found := regexp.MustCompile(`seed \d+: violation: .{1,120}`)
	for _, m := range mutations {
		t.Run(m.name, func(t *testing.T) {
			cmd := exec.CommandContext(t.Context(), mutant, "-test.run=^TestSimulation$", "-test.timeout=5m", fmt.Sprint("-seeds=", *seeds))
			cmd.Env = append(os.Environ(), mutationEnv+"="+m.name)
			out, _ := cmd.CombinedOutput()
			if !found.Match(out) {
				t.Fatalf("no invariant is violated:\n%s", out)
			}
			t.Logf("%s", found.Find(out))
		})
	}
}

// buildMutant builds these tests once, from an overlay in which the environment switches each Go
// mutation on. Production therefore needs no switches.
func buildMutant(t *testing.T) string {
	const helper = `package %s
import "os"
var activeMutation = os.Getenv(%q)
func mutate[T any](name string, shipped, broken T) T {
	if name == activeMutation {
		return broken
	}
	return shipped
}`
	sources := map[string]string{}
	for _, m := range mutations {
		path := must(filepath.Abs(filepath.Join("..", m.file)))
		if sources[path] == "" {
			sources[path] = string(must(os.ReadFile(path)))
		}
		if n := strings.Count(sources[path], m.shipped); n != 1 {
			t.Fatalf("%s: %q occurs %d times in %s", m.name, m.shipped, n, m.file)
		}
		if filepath.Ext(path) == ".go" {
			sources[path] = strings.Replace(sources[path], m.shipped, fmt.Sprintf("mutate(%q, %s, %s)", m.name, m.shipped, m.broken), 1)
			sources[filepath.Join(filepath.Dir(path), "mutate.go")] = fmt.Sprintf(helper, filepath.Dir(m.file), mutationEnv)
		}
	}
	dir := t.TempDir()
	write := func(name string, data []byte) string {
		path := filepath.Join(dir, name)
		return must(path, os.WriteFile(path, data, 0o600))
	}
	replace := map[string]string{}
	for path, text := range sources {
		replace[path] = write(fmt.Sprint(len(replace), filepath.Ext(path)), []byte(text))
	}
	overlay := write("overlay.json", must(json.Marshal(map[string]any{"Replace": replace})))
	mutant := filepath.Join(dir, "mutant.exe")
	if out, err := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-overlay", overlay, "-o", mutant).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return mutant
}

// mutateScript applies the active mutation, if any, to a script that contains the mutated file.
func mutateScript(text string) string {
	for _, m := range mutations {
		if m.name == os.Getenv(mutationEnv) {
			file := string(must(os.ReadFile(filepath.Join("..", m.file))))
			return strings.Replace(text, file, strings.Replace(file, m.shipped, m.broken, 1), 1)
		}
	}
	return text
}
