package engine

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/output"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/engine/undo"
	"github.com/weftsync/weft/internal/wire"
)

var (
	transcripts = flag.String("transcripts", "testdata/*.txt", "the transcripts to play")
	update      = flag.Bool("update", false, "write the engine's output into the transcripts")
)

// testdata/README.md describes the format.
func TestTranscripts(t *testing.T) {
	files, _ := filepath.Glob(*transcripts)
	if len(files) == 0 {
		t.Fatalf("no file matches %s", *transcripts)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			want := strings.TrimSpace(strings.ReplaceAll(string(must(os.ReadFile(file))), "\r", "")) + "\n"
			got := newPlayer().play(t, want)
			if *update {
				must(0, os.WriteFile(file, []byte(got), 0o644))
				return
			}
			gotLines := strings.Split(got+"(the end)", "\n")
			for i, line := range strings.Split(want+"(the end)", "\n") {
				if gotLines[i] != line {
					t.Fatalf("%s:%d:\n got %.2000s\nwant %.2000s\nIf the change is intended, run go test -run Transcripts -update", file, i+1, gotLines[i], line)
				}
			}
		})
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// player runs the commands of a transcript against a room.
type player struct {
	state    *State
	limits   Limits
	now      int64
	first    *document.Snapshot // the document before the changes
	changes  []document.Change
	messages int
	verbose  bool
	out      strings.Builder
}

func newPlayer() *player {
	p := &player{limits: Limits{}.WithDefaults(), now: 1e9}
	p.command("room", "")
	return p
}

var outputLine = regexp.MustCompile(`^\s+(to|violation|notice|snapshot|plan|refused|skipped|answer|changes|sessions|extras|memory)\b[^{]*?: `)

// play returns the transcript with the room's output in place of its indented lines.
func (p *player) play(t *testing.T, text string) string {
	n := 0
	defer func() {
		if err := recover(); err != nil {
			t.Fatalf("line %d: %v", n, err)
		}
	}()
	p.out.Reset()
	for line := range strings.Lines(text) {
		if n++; outputLine.MatchString(line) {
			continue
		}
		line = strings.TrimSpace(strings.ReplaceAll(line, "\t", " "))
		p.out.WriteString(line + "\n")
		if name, rest, _ := strings.Cut(line, " "); name != "" && name[0] != '#' {
			p.command(name, strings.TrimSpace(rest))
		}
	}
	return p.out.String()
}

func (p *player) command(name, args string) {
	session, rest, _ := strings.Cut(args, " ")
	switch name {
	case "room":
		p.first, p.changes = must(document.ParseSnapshot([]byte(cmp.Or(args, `{"timestamp":0}`)))), nil
		p.state = NewState(p.first, Limits{})
	case "edition":
		p.limits = InEdition(p.limits, must(strconv.Atoi(args)))
	case "rules":
		if p.limits.rules = nil; args != "" {
			decodeStrictly(args, new(rules.Logged))
			p.limits.rules = must(rules.ParseLogged([]byte(args)))
		}
	case "limits":
		decodeStrictly(args, &p.limits)
	case "notify":
		p.state.Notify(p.state.Noticed())
	case "verbose":
		p.verbose = true
	case "wait":
		p.now += meta.Ticks(must(time.ParseDuration(args)))
	case "crash":
		p.state.Forget(p.now)
	case "handover":
		p.state = RestoreState(p.state.Document().Snapshot(), p.state.Checkpoint(), Limits{})
	case "snapshot":
		p.print("snapshot", p.state.Document().Snapshot())
	case "join", "regrant", "leave":
		given := struct {
			Client string
			Grant
		}{session, Grant{Permission: ReadWrite, Subject: session}}
		if decodeStrictly(cmp.Or(rest, "{}"), &given); !given.Permission.Valid() {
			panic("the permission must be readonly or readwrite")
		}
		kind := map[string]EventKind{"join": Join, "regrant": Regrant, "leave": Leave}[name]
		p.apply(Event{Kind: kind, Session: session, Client: given.Client, Grant: given.Grant})
	case "send":
		decodeStrictly(rest, new(json.RawMessage))
		p.apply(Event{Kind: Received, Session: session, Message: must(wire.NewParser(patch.NoLimits).Parse([]byte(rest)))})
	case "edit", "presence", "answer":
		p.messages++
		format := map[string]string{"edit": `%d","document`, "presence": `%d","ephemeral`, "answer": `resync-%d","document`}[name]
		p.command("send", fmt.Sprintf(`%s {"type":"patch","messageId":"%s-`+format+`Patches":[%s]}`, session, session, p.messages, rest))
	case "reconnect":
		last, offline, _ := strings.Cut(rest, " ")
		p.command("send", fmt.Sprintf(`%s {"type":"reconnect","protocolVersion":2,"lastTimestamp":%s,"documentPatches":[%s]}`, session, last, offline))
	case "ask":
		r := new(request.Request)
		r.Text = []byte(decodeStrictly(args, r))
		p.apply(Event{Kind: Asked, Request: r})
	case "write":
		p.command("ask", `{"kind":"write"} [`+args+`]`)
	case "revert":
		p.revert(session, must(strconv.Atoi(cmp.Or(rest, "0"))))
	default:
		panic("unknown command " + name)
	}
}

// decodeStrictly decodes the JSON value at the start of text, and returns the rest. It panics on an unknown member.
func decodeStrictly(text string, into any) (rest string) {
	dec := json.NewDecoder(strings.NewReader(text))
	dec.DisallowUnknownFields()
	must(0, dec.Decode(into))
	return strings.TrimSpace(text[dec.InputOffset():])
}

// revert undoes a subject's changes with a plan that has not seen the last late changes.
func (p *player) revert(subject string, late int) {
	planner := undo.NewPlanner(nil)
	planner.Jump(p.first, false)
	for _, c := range p.changes[:max(0, len(p.changes)-late)] {
		if c.State != nil {
			planner.Jump(c.State, c.By(subject))
		} else {
			must(0, planner.Follow(&c, c.By(subject)))
		}
	}
	plan, kept := planner.Plan()
	p.print("plan", fmt.Sprintf("%s, keeps %v", plan, kept))
	past := request.Past{From: p.first.Timestamp(), Upto: planner.Timestamp(), Undoes: meta.Scope{Subject: subject, Last: planner.Timestamp()}}
	p.apply(Event{Kind: Asked, Request: request.NewRevert(plan, past, "", false, request.Guard{})})
}

func (p *player) apply(e Event) {
	if _, _, joined := p.state.Session(e.Session); !joined && e.Kind != Join && e.Kind != Asked {
		panic(fmt.Sprintf("the session %q has not joined", e.Session))
	}
	e.Now, e.Limits = p.now, &p.limits
	p.state.KeepChanges()
	for _, effect := range p.state.Apply(e) {
		p.printEffect(effect)
	}
	p.changes = append(p.changes, p.state.Changes()...)
	author, violations := Violations(p.state)
	for _, v := range violations {
		p.print("violation by "+author, v)
	}
	for _, notice := range p.state.Notices() {
		p.print("notice", notice)
	}
	if p.verbose {
		p.print("changes", p.state.Changes())
		p.print("sessions", p.state.Checkpoint())
		p.print("extras", string(p.state.Document().Snapshot().Extras()))
		p.print("memory", fmt.Sprint(p.state.Memory()))
	}
}

func (p *player) printEffect(e output.Effect) {
	to := "to " + cmp.Or(e.To, strings.TrimSuffix("all but "+e.Except, " but "))
	switch a := e.Answer; {
	case e.Close != nil:
		p.print(to, fmt.Sprint("close ", e.Close.Code, " ", e.Close.Reason))
	case e.Diff != nil:
		p.print(fmt.Sprintf("%s, later (%d, %d and %d bytes)", to, e.Diff.Size(), e.Diff.Bound(), e.Held()), strings.Join(effectsOf([]output.Effect{e}), ""))
	case a == nil && p.verbose && e.Frame.Soft():
		p.print(to+", soft", string(e.Frame.Text()))
	case a == nil:
		p.print(to, string(e.Frame.Text()))
	case p.verbose:
		p.print("answer", []any{a, a.Snapshot, string(a.Patches)})
	case a.Refused != "":
		p.print("refused", a.Err().Error())
	case a.Skipped != nil:
		p.print("skipped", fmt.Sprint(a.Skipped))
	}
}

func (p *player) print(label string, v any) {
	text, ok := v.(string)
	if !ok {
		text = string(must(json.Marshal(v)))
	}
	fmt.Fprintf(&p.out, "  %s: %s\n", label, text)
}
