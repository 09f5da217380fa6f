package engine

import (
	"fmt"
	"strings"

	"github.com/weftsync/weft/internal/engine/enginetest"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/engine/rules"
)

// roleScenario is a random scenario under roles. It has few keys and values, so that edits, answers and marks collide.
type roleScenario struct {
	*player
	dice *enginetest.Dice
}

// playRoleScenario plays a roleScenario in an edition, and calls each after every step. Changing its choices changes
// the digests of edition_test.go, which must then be computed anew with the engine of their release.
func playRoleScenario(seed uint64, edition int, each func(*player)) {
	l := roleScenario{newPlayer(), enginetest.Seeded(seed, 2000)}
	set := schoolRules()
	set.Report = seed%7 == 6
	set.MaxEntities = int(seed%3) * 3
	l.limits = InEdition(l.limits, edition)
	if seed%5 != 4 {
		l.limits.rules = rules.LoggedOf(rules.New(rules.Config{Logged: set}))
	}
	for !l.dice.Over() {
		l.step()
		each(l.player)
	}
}

func (l roleScenario) step() {
	d := l.dice
	name := enginetest.Pick(d, "teacher", "student", "student2", "editor", "commenter")
	l.command("wait", enginetest.Pick(d, "1s", "1s", "1s", "3m"))
	_, _, joined := l.state.Session(name)
	switch roll := d.Roll(16); {
	case roll < 2:
		l.command("crash", "")
	case roll < 8 || !joined:
		l.reconnect(name)
	case roll == 8:
		l.command("handover", "")
	case roll == 9:
		kind := enginetest.Pick(d, request.AskRestore, request.AskRecover, request.AskRecover, request.AskCreate, request.AskDelete)
		l.command("ask", fmt.Sprintf(`{"kind":%q} {"timestamp":%d,"state":%s}`, kind, l.claim(), l.entries("")))
	case roll == 10:
		l.command("write", l.entries(""))
	default:
		l.command("send", fmt.Sprintf(`%s {"type":"patch","messageId":"tab.%d","documentPatches":[%s]}`, name, d.Roll(200), l.entries(name)))
	}
}

// reconnect reconnects a page, which then answers a resync whether or not it was asked to.
func (l roleScenario) reconnect(name string) {
	if _, _, joined := l.state.Session(name); joined {
		l.command("leave", name)
	}
	l.command("join", fmt.Sprintf(`%s {"Role":%q}`, name, strings.TrimSuffix(name, "2")))
	offline := enginetest.Pick(l.dice, "", l.entries(name))
	module := enginetest.Pick(l.dice, "", "", `"weft":1,`)
	l.command("send", fmt.Sprintf(`%s {"type":"reconnect",%s"protocolVersion":2,"lastTimestamp":%d,"documentPatches":[%s]}`, name, module, l.claim(), offline))
	l.command("answer", name+" "+l.entries(name))
}

// claim returns a timestamp at the start of one of the latest gaps, or just ahead of the room.
func (l roleScenario) claim() int64 {
	from := l.state.doc.Timestamp()
	gaps := l.state.doc.Gaps
	if i := len(gaps) - l.dice.Roll(3); 0 <= i && i < len(gaps) {
		from = gaps[i].After
	}
	return from + int64(l.dice.Roll(4))
}

// entries returns a patch. Unless subject is empty, it may have that subject's marks.
func (l roleScenario) entries(subject string) string {
	d := l.dice
	var list []string
	for _, entity := range []string{"a", "b", "c", "d", "SINGLETON"} {
		if d.Roll(2) == 0 {
			continue
		}
		component := enginetest.Pick(d, "b", "b", "b", "arrow", "layer", "comment")
		fields := enginetest.Pick(d, `"x":0`, `"x":1`, `"x":1,"y":1`, `"x":0,"y":2`, `"parent":"a"`, `"parent":"b"`, `"to":"c"`, `"to":null,"x":1`,
			`"layer":"d"`, `"locked":true`, `"locked":false`, `"_version":"v","x":1`, `"_version":null,"y":1`, `"y":{"__buf":1,"len":1,"runs":[[0,[3]]]}`)
		fields = enginetest.Pick(d, fields, fields, `"_exists":true,`+fields, `"_exists":true,`+fields, `"_exists":false`)
		list = append(list, fmt.Sprintf(`"%s/%s":{%s}`, entity, component, fields))
		if subject != "" && d.Roll(3) == 0 {
			list = append(list, `"`+entity+patch.MarkSuffix(subject)+`:{"_exists":false}`)
		}
	}
	return "{" + strings.Join(list, ",") + "}"
}
