package enginetest

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
)

// Dice makes a test's random choices, either from bytes that a fuzzer controls or from a seed. Once
// the bytes run out, it always rolls 0.
type Dice struct{ b []byte }

// From returns dice that roll the given bytes.
func From(b []byte) *Dice { return &Dice{b} }

// Seeded returns dice with n rolls.
func Seeded(seed uint64, n int) *Dice {
	rng := rand.New(rand.NewPCG(seed, 1))
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(rng.Uint32())
	}
	return &Dice{b}
}

// Roll returns a number from 0 to n-1. n must be at most 256.
func (d *Dice) Roll(n int) int {
	if len(d.b) == 0 {
		return 0
	}
	v := int(d.b[0]) % n
	d.b = d.b[1:]
	return v
}

// Over reports whether the rolls have run out.
func (d *Dice) Over() bool { return len(d.b) == 0 }

// Take returns up to n rolls as bytes.
func (d *Dice) Take(n int) []byte {
	n = min(n, len(d.b))
	b := d.b[:n]
	d.b = d.b[n:]
	return b
}

// Pick returns one of its arguments.
func Pick[T any](d *Dice, of ...T) T { return of[d.Roll(len(of))] }

func (d *Dice) scalar() string {
	return Pick(d, `0`, `-0`, `1`, `1.50`, `-12.25e2`, `12345678901234567890`, `1e-7`, `true`, `false`, `null`,
		`""`, `"a"`, `"é😀x"`, `"\u0041\n\"\\"`, `"\ud83d\ude00"`)
}

// Value returns the value of a field.
func (d *Dice) Value() string {
	switch d.Roll(8) {
	case 0:
		return "[" + d.scalar() + " , " + d.scalar() + "]"
	case 1:
		return `{"x": ` + d.scalar() + `,"y":[{}]}`
	case 2:
		return Pick(d, `[]`, `{}`, `[[1],[2]]`, `{"__buf":2,"len":3,"runs":[]}`, `{"__buf":"1"}`)
	case 3, 4, 5:
		return d.delta()
	default:
		return d.scalar()
	}
}

// delta generates buffer deltas with lengths near chunk boundaries.
func (d *Dice) delta() string {
	n := Pick(d, 0, 1, 3, 10, 127, 128, 129, 130, 255, 256, 257, 300)
	runs := []string{}
	for range d.Roll(4) {
		offset := Pick(d, -300, -2, -1, 0, 0, 1, 2, 120, 126, 127, 128, 129, 250, n-1, n, n+1, 1<<30)
		values := make([]string, d.Roll(Pick(d, 4, 4, 140)))
		for i := range values {
			if i > 3 { // reuse earlier rolls
				values[i] = values[i-4]
				continue
			}
			values[i] = Pick(d, `7`, `1.25`, `-3`, `"s"`, `null`, `[1]`)
		}
		at := strconv.Itoa(offset)
		if d.Roll(12) == 0 {
			at += Pick(d, ".5", ".0", "e0")
		}
		runs = append(runs, "["+at+",["+strings.Join(values, ",")+"]]")
	}
	return fmt.Sprintf(`{"__buf":%s,"len":%d,"runs":[%s]}`, Pick(d, "1", "1.0"), n, strings.Join(runs, ","))
}

// Component returns the fields of an entry.
func (d *Dice) Component(existsOften bool) string {
	var fields []string
	exists := d.Roll(8)
	if existsOften {
		exists = min(exists, 4)
	}
	switch {
	case exists < 3:
		fields = append(fields, `"_exists":true`)
	case exists == 3:
		fields = append(fields, `"_exists":false`)
	case exists == 4 && !existsOften:
		fields = append(fields, `"_exists":`+Pick(d, `null`, `0`, `"false"`, `{"__buf":1,"len":2,"runs":[]}`))
	}
	for range d.Roll(Pick(d, 2, 4, 4, 40)) {
		fields = append(fields, d.field()+":"+d.Value())
	}
	return "{" + strings.Join(fields, ",") + "}"
}

func (d *Dice) field() string {
	if d.Roll(3) == 0 {
		return `"f` + strconv.Itoa(d.Roll(60)) + `"`
	}
	return Pick(d, `"x"`, `"points"`, `"points"`, `"\u0078"`, `""`, `"_Version"`, `"é"`)
}

// Key returns a component's key.
func (d *Dice) Key() string {
	if d.Roll(8) == 0 {
		return `"k` + strconv.Itoa(d.Roll(256)) + strconv.Itoa(d.Roll(3)) + `/C"`
	}
	return Pick(d, `"a/B"`, `"a/B"`, `"\u0061/B"`, `"c/D"`, `"SINGLETON/s"`, `""`, `"é\n"`)
}

// Patches returns a list of patches.
func (d *Dice) Patches(existsOften bool) string {
	patches := make([]string, d.Roll(4))
	for i := range patches {
		parts := make([]string, d.Roll(4))
		for j := range parts {
			parts[j] = d.Key() + ":" + d.Component(existsOften)
		}
		patches[i] = "{" + strings.Join(parts, ",") + "}"
	}
	return "[" + strings.Join(patches, ",") + "]"
}

// shorter shortens deltas for presence, whose lower limit on unwritten elements the model does not
// implement.
var shorter = strings.NewReplacer(`"len":255`, `"len":125`, `"len":256`, `"len":126`, `"len":257`, `"len":127`, `"len":300`, `"len":130`)

// ordinary keeps singletons and links out of the document. The model does not have their rules, which
// other tests cover.
var ordinary = strings.NewReplacer("SINGLETON/", "singleton/", `"a"`, `"q"`)

// Message makes the text of a patch or a reconnect.
func (d *Dice) Message() string {
	var m []string
	if d.Roll(4) == 0 {
		m = append(m, `"type":"reconnect"`)
		if d.Roll(8) > 0 {
			m = append(m, `"protocolVersion":2`)
		} else {
			m = append(m, `"protocolVersion":`+Pick(d, "1", "3", "2.5", "2.0"))
		}
		if d.Roll(10) > 0 {
			m = append(m, `"lastTimestamp":`+Pick(d, "0", "0", "-1", "1", "2", "3", "5", "8", "13", "2.5", "1e3", "-1e999", "1e999"))
		}
	} else {
		m = append(m, `"type":"patch"`)
		if d.Roll(10) > 0 {
			m = append(m, `"messageId":"m\u00e9`+strconv.Itoa(d.Roll(100))+`"`)
		}
	}
	if d.Roll(4) > 0 {
		m = append(m, `"documentPatches":`+ordinary.Replace(d.Patches(d.Roll(2) == 0)))
	}
	if d.Roll(3) == 0 {
		m = append(m, `"ephemeralPatches":`+shorter.Replace(d.Patches(true)))
	}
	if d.Roll(10) == 0 {
		m = append(m, `"other":{"a":[null]}`)
	}
	return "{" + strings.Join(m, " ,") + "}"
}
