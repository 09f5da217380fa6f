package engine

import (
	"fmt"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/engine/enginetest"
	"github.com/weftsync/weft/internal/engine/output"
	"github.com/weftsync/weft/internal/testutil/race"
	"github.com/weftsync/weft/internal/wire"
)

// maxAmplification is the amplification limit: the bytes that the room may store, or another client may receive, per
// byte sent.
const maxAmplification = 64

// amplificationMeter measures the amplification of the messages sent to a room.
type amplificationMeter struct {
	t      testing.TB
	before int // heap bytes
	s      *State
	p      *wire.Parser
	bytes  int
	join   int
}

func newAmplificationMeter(t testing.TB) *amplificationMeter {
	x := &amplificationMeter{t: t, s: NewState(nil, Limits{MaxPresenceBytes: 64 << 20}), p: wire.NewParser(wire.Limits{})}
	for _, id := range []string{"a", "b", "watcher"} {
		client := id + strings.Repeat("\x01", (2*wire.MaxID-len(id))/6) // included in every broadcast
		if wire.IsLongID(client) || !wire.IsLongID(client+"\x01") {
			t.Fatal("there are longer ids")
		}
		x.s.Apply(Event{Kind: Join, Session: id, Client: client, Grant: Grant{Permission: ReadWrite}})
	}
	for x.before = heap(); ; { // pool contents left by other tests take two collections to free
		before := x.before
		if x.before = heap(); x.before > before-1<<10 {
			return x
		}
	}
}

func heap() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// message sends a message, and checks what the others receive. It reports whether
// the sender stays connected; if not, the sender rejoins.
func (x *amplificationMeter) message(session, text string) bool {
	x.t.Helper()
	x.bytes += len(text)
	m, err := x.p.Parse([]byte(text))
	if err != nil || m.Kind == wire.Ignored || m.Kind == wire.AuthRefresh {
		return err == nil
	}
	stays := true
	for _, e := range x.s.Apply(Event{Kind: Received, Session: session, Message: m}) {
		stays = stays && e.Close == nil
		if e.To == "" && e.Frame.Len() > maxAmplification*len(text) {
			x.t.Fatalf("%d bytes were broadcast as %d: %.300s", len(text), e.Frame.Len(), text)
		}
	}
	if !stays {
		x.s.Apply(Event{Kind: Leave, Session: session})
		x.s.Apply(Event{Kind: Join, Session: session, Client: session, Grant: Grant{Permission: ReadWrite}})
	}
	return stays
}

// check verifies the room's memory accounting and how much a joining client receives.
func (x *amplificationMeter) check() {
	x.t.Helper()
	x.join++
	id := fmt.Sprint("joins", x.join)
	delivered := 0
	deliver := func(effects []output.Effect) {
		for _, e := range effects {
			if e.Diff != nil {
				e.Frame = e.Diff.Frame()
			}
			delivered += e.Frame.Len()
		}
	}
	deliver(x.s.Apply(Event{Kind: Join, Session: id, Client: id}))
	m, _ := x.p.Parse([]byte(`{"type":"reconnect","protocolVersion":2,"lastTimestamp":0}`))
	deliver(x.s.Apply(Event{Kind: Received, Session: id, Message: m}))
	x.s.Apply(Event{Kind: Leave, Session: id})
	const joining = 200 // the request, plus the response for an empty room
	if delivered > maxAmplification*(x.bytes+joining) {
		x.t.Fatalf("%d bytes sent were delivered as %d", x.bytes, delivered)
	}
	if counted := x.counted(); counted > maxAmplification*x.bytes {
		x.t.Fatalf("%d bytes sent are counted as %d", x.bytes, counted)
	}
}

// counted returns the size that the limits apply to.
func (x *amplificationMeter) counted() int { return x.s.doc.Memory() + x.s.presence.size }

// kept returns the room's heap use in bytes. It checks that this does not far exceed the bytes sent
// or the bytes accounted for.
func (x *amplificationMeter) kept() int {
	x.t.Helper()
	x.s.Apply(Event{Kind: Leave, Session: "nobody"}) // releases the last effects
	x.p.Done()
	const alone = 256 << 10 // an empty room and its parser
	kept := heap() - x.before
	if kept > maxAmplification*x.bytes+alone || kept > 2*x.counted()+alone {
		x.t.Errorf("%d bytes sent are counted as %d and take %d", x.bytes, x.counted(), kept)
	}
	return kept
}

func times(n int, part func(i int) string) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = part(i)
	}
	return strings.Join(parts, ",")
}

// each returns a function that replaces # in part with i.
func each(part string) func(i int) string {
	return func(i int) string { return strings.ReplaceAll(part, "#", strconv.FormatInt(int64(i), 36)) }
}

var lists = []string{"documentPatches", "ephemeralPatches"}

func patchMessage(list, patches string) string {
	return `{"type":"patch","` + list + `":[` + patches + `]}`
}

// Small messages that used to be amplified. Each is sent repeatedly.
func TestSmallMessagesAreNotAmplified(t *testing.T) {
	race.Skip(t)
	for _, list := range lists {
		for name, next := range map[string]func(i int) string{
			"long deltas": each(`{"k#":{"_exists":true,"f":{"__buf":1,"len":1000000,"runs":[]}}}`),
			"maximum-length deltas": func(i int) string {
				return fmt.Sprintf(`{"k%d":{"_exists":true,%s}}`, i, times(200, each(`"#":{"__buf":1,"len":1024,"runs":[]}`)))
			},
			"growing": func(i int) string {
				return `{"k":{"_exists":true,` + times(200, each(fmt.Sprintf(`"#":{"__buf":1,"len":%d,"runs":[]}`, 1024*(i+1)))) + `}}`
			},
			"growing in one message": func(i int) string {
				return `{"k":{"_exists":true}},` + times(500, func(k int) string {
					return fmt.Sprintf(`{"k":{"f":{"__buf":1,"len":%d,"runs":[]}}}`, 1024*(500*i+k+1))
				})
			},
			"one element far away": each(`{"k#":{"_exists":true,"f":{"__buf":1,"len":1000000,"runs":[[999999,[1]]]}}}`),
			"the same element many times": func(i int) string {
				return fmt.Sprintf(`{"k%d":{"_exists":true,"f":{"__buf":1,"len":100000,"runs":[%s]}}}`, i, times(1000, each(`[5,[1]]`)))
			},
			"of a number, whose filler is longer": func(i int) string {
				return fmt.Sprintf(`{"k%d":{"_exists":true,%s}},{"k%d":{%s}}`, i, times(200, each(`"#":1`)),
					i, times(200, each(`"#":{"__buf":1,"len":1024,"runs":[]}`)))
			},
			"of text": func(i int) string {
				return fmt.Sprintf(`{"k%d":{"_exists":true,"f":"%s"}},{"k%d":{"f":{"__buf":1,"len":10000,"runs":[]}}}`, i, strings.Repeat("😀", 4500), i)
			},
			"truncated and grown again": func(i int) string {
				return fmt.Sprintf(`{"k%d":{"_exists":true,"f":[%s]}},{"k%d":{"f":{"__buf":1,"len":0,"runs":[]}}},{"k%d":{"f":{"__buf":1,"len":5000,"runs":[]}}}`,
					i, times(5000, each("1")), i, i)
			},
			"names that grow when encoded": func(i int) string {
				return fmt.Sprintf(`{"k%d\n\n\n\n\n\n":{"_exists":true,%s}}`, i, times(100, func(i int) string { return `"` + strings.Repeat(`\n`, i) + `":0` }))
			},
		} {
			t.Run(list+"/"+name, func(t *testing.T) {
				x := newAmplificationMeter(t)
				for i := range 50 {
					x.message("a", patchMessage(list, next(i)))
					x.check()
				}
				x.kept()
				recount(t, x.s.doc)
			})
		}
	}
}

// Accounted memory matches heap use within a factor of two, whatever the room holds or has
// released.
func TestAccountingMatchesMemoryUse(t *testing.T) {
	race.Skip(t)
	if testing.Short() {
		t.Skip("takes seconds")
	}
	long, list := strings.Repeat("x", 20_000), "[1"+strings.Repeat(",1", 10_000)+"]"
	component := func(fields string) string { return `{"k":{"_exists":true,` + fields + `}}` }
	for _, of := range lists {
		for name, next := range map[string]func(i int) string{
			"components": func(i int) string { return "{" + times(3000, each(fmt.Sprintf(`"%d/#":{"_exists":true}`, i))) + "}" },
			"blocks": func(i int) string {
				return "{" + times(1000, each(fmt.Sprintf(`"%d/#":{"_exists":true,"position":[12.5,-7],"size":[100,50],"rotateZ":0,"text":"some #"}`, i))) + "}"
			},
			"tombstones": func(i int) string { return "{" + times(3000, each(fmt.Sprintf(`"%d/#":{"_exists":false}`, i))) + "}" },
			"fields":     func(i int) string { return component(times(5000, each(fmt.Sprintf(`"%d/#":0`, i)))) },
			"texts":      func(i int) string { return component(times(2000, each(fmt.Sprintf(`"%d/#":"some words to keep"`, i)))) },
			"short lists": func(i int) string {
				return component(times(2000, each(fmt.Sprintf(`"%d/#":{"__buf":1,"len":1,"runs":[]}`, i))))
			},
			"long lists": func(i int) string { return component(times(10, each(fmt.Sprintf(`"%d/#":%s`, i, list)))) },
			"long elements": func(i int) string {
				return component(fmt.Sprintf(`"%d":[%s]`, i, times(5000, each(`"`+long[:35]+`#"`))))
			},
			"short elements where long ones were": func(i int) string {
				return component(fmt.Sprintf(`"%d":[%s]`, i, times(5000, each(`"`+long[:25]+`"`)))) +
					fmt.Sprintf(`,{"k":{"%d":{"__buf":1,"len":5000,"runs":[[0,%s]]}}}`, i, list)
			},
			"an element in every chunk": func(i int) string {
				return component(times(300, each(fmt.Sprintf(`"%d/#":{"__buf":1,"len":500,"runs":[[0,[1]],[128,[1]],[256,[1]],[384,[1]]]}`, i))))
			},
			"remainder of a long message": func(i int) string {
				return component(times(200, each(fmt.Sprintf(`"%d/#":1234567,"long#":"%s"`, i, long[:1000])))) + `,{"k":{` + times(200, each(`"long#":0`)) + `}}`
			},
			"remainder of a long list": func(i int) string {
				return component(fmt.Sprintf(`"%d":%s`, i, list)) + fmt.Sprintf(`,{"k":{"%d":{"__buf":1,"len":200,"runs":[]}}}`, i)
			},
			"refused messages": func(i int) string {
				return component(times(100, each(`"#":0`))) + "," + component(times(5000, each(fmt.Sprintf(`"%d/#":0`, i)))) +
					",{" + times(5000, each(fmt.Sprintf(`"%d/#":{"_exists":true}`, i))) + `},{"k":{"0":{"__buf":1,"len":9999,"runs":[]}}}`
			},
		} {
			t.Run(of+"/"+name, func(t *testing.T) {
				x := newAmplificationMeter(t)
				x.message("a", patchMessage(of, component(times(30, each(`"#":0`)))))
				for i := range 16 {
					x.message("a", patchMessage(of, next(i)))
				}
				const alone = 256 << 10
				if kept := x.kept(); x.counted() > 2*kept+alone {
					t.Errorf("%d bytes are counted as %d", kept, x.counted())
				}
			})
		}
	}
}

// costlyMessages tries messages of one megabyte that would lock a room for minutes if each part
// copied the long value that it changes.
func costlyMessages(try func(name, before, message string)) {
	text := `"` + strings.Repeat("x", 1<<20) + `"`
	for name, c := range map[string]struct{ before, head, part, tail string }{
		"runs in one chunk":          {`"f":[` + text + `,0]`, `{"k":{"f":{"__buf":1,"len":2,"runs":[`, `[1,[1]]`, `]}}}`},
		"runs in one chunk of text":  {`"f":` + text, `{"k":{"f":{"__buf":1,"len":2,"runs":[`, `[0,[1]]`, `]}}}`},
		"a field in many patches":    {`"f":[` + text + `,0]`, ``, `{"k":{"f":{"__buf":1,"len":2,"runs":[[0,[1]]]}}}`, ``},
		"alternating long and short": {`"f":[` + text + `,0]`, ``, `{"k":{"f":{"__buf":1,"len":2,"runs":[[0,[1]],[1,["` + strings.Repeat("y", 70) + `"]]]}}}`, ``},
		"truncated and grown":        {`"f":[` + text + strings.Repeat(",0", 1000) + `]`, ``, `{"k":{"f":{"__buf":1,"len":1,"runs":[]}}},{"k":{"f":{"__buf":1,"len":900,"runs":[]}}}`, ``},
		"deleted and recreated":      {`"f":` + text, ``, `{"k":{"_exists":false}},{"k":{"_exists":true}}`, ``},
	} {
		parts := strings.TrimSuffix(strings.Repeat(c.part+",", (1<<20)/(len(c.part)+1)), ",")
		try(name, patchMessage("documentPatches", `{"k":{"_exists":true,`+c.before+`}}`), patchMessage("documentPatches", c.head+parts+c.tail))
	}
}

// They allocate up to 120 times their length. A copy for each part would be over 5,000 times.
func TestMessageCostIsProportionalToLength(t *testing.T) {
	race.Skip(t)
	costlyMessages(func(name, before, message string) {
		x := newAmplificationMeter(t)
		x.message("a", before)
		var from, to runtime.MemStats
		runtime.ReadMemStats(&from)
		stays := x.message("a", message)
		runtime.ReadMemStats(&to)
		if n := to.TotalAlloc - from.TotalAlloc; !stays || n > 500*uint64(len(message)) {
			t.Errorf("%s: accepted: %v; %d bytes allocated for a message of %d", name, stays, n, len(message))
		}
	})
}

// A room is locked while it applies a message. The guarantee is two seconds per megabyte.
func BenchmarkCostlyMessages(b *testing.B) {
	costlyMessages(func(name, before, message string) {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				b.StopTimer()
				x := newAmplificationMeter(b)
				x.message("a", before)
				b.StartTimer()
				x.message("a", message)
			}
			if each := b.Elapsed() / time.Duration(b.N); each > 10*time.Second { // leaves room for a busy machine
				b.Errorf("a megabyte took %v", each)
			}
		})
	})
}

// megabyte builds a message that repeats the same patches, with either the same keys and fields or
// new ones each time.
func megabyte(d *enginetest.Dice, list string) string {
	what := d.Patches(true)
	if what = what[1 : len(what)-1]; what == "" {
		what = `{"a/B":{"_exists":true,"x":` + d.Value() + `}}`
	}
	keys, fields := enginetest.Pick(d, 1, 1, 30, 1<<20), enginetest.Pick(d, 1, 1, 30, 1<<20)
	var b strings.Builder
	for i := 0; b.Len() < 1<<20; i++ {
		if i > 0 {
			b.WriteByte(',')
		}
		field := strconv.Itoa(i % fields)
		_, _ = strings.NewReplacer(`"a/B"`, `"a/`+strconv.Itoa(i%keys)+`"`, `"points"`, `"p`+field+`"`, `"x"`, `"x`+field+`"`).WriteString(&b, what)
	}
	return patchMessage(list, b.String())
}

// FuzzAmplify sends arbitrary messages and checks the time taken, bytes stored and bytes sent
// against the input size.
func FuzzAmplify(f *testing.F) {
	race.Skip(f)
	for seed := range uint64(10) {
		f.Add(enginetest.Seeded(seed, 400).Take(400))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if len(b) > 4096 {
			t.Skip()
		}
		x, d := newAmplificationMeter(t), enginetest.From(b)
		text := strings.Repeat("long text ", 50_000)
		x.message("a", patchMessage("documentPatches", `{"a/0":{"_exists":true,"p0":`+enginetest.Pick(d, `1`, `"`+text+`"`, `["`+text+`"]`, `[0`+strings.Repeat(",0", 250_000)+`]`)+`}}`))
		x.message("b", megabyte(d, enginetest.Pick(d, lists...)))
		for !d.Over() {
			session := enginetest.Pick(d, "a", "b")
			if d.Roll(4) == 0 {
				x.message(session, patchMessage(enginetest.Pick(d, lists...), fmt.Sprintf(`{"a/B":{"_exists":true,"x":{"__buf":1,"len":%d,"runs":[[%d,[1]]]}}}`, 1<<d.Roll(20), 1<<d.Roll(20))))
			} else {
				x.message(session, d.Message())
			}
			x.check()
		}
		x.kept()
	})
}
