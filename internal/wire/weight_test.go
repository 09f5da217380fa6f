package wire

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
)

// A parser never holds more memory for a message than is claimed from the budget, and Done releases
// it.
func TestWeight(t *testing.T) {
	const size = 1 << 20
	fill := func(begin, element, end string) string {
		var b strings.Builder
		b.WriteString(begin)
		for i := 0; b.Len() < size; i++ {
			if i > 0 {
				b.WriteByte(',')
			}
			if strings.Contains(element, "%") {
				fmt.Fprintf(&b, element, i)
			} else {
				b.WriteString(element)
			}
		}
		b.WriteString(end)
		return b.String()
	}
	heap := func() int {
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	const patches = `{"type":"patch","documentPatches":[`
	for name, text := range map[string]string{
		"patches":          fill(patches, `{}`, `]}`),
		"components":       fill(patches+`{`, `"%x":{}`, `}]}`),
		"small components": fill(patches, `{"":{"":0,"a":0}}`, `]}`),
		"fields":           fill(patches+`{"a":{`, `"%x":0`, `}}]}`),
		"runs":             fill(patches+`{"a":{"f":{"__buf":1,"len":9,"runs":[`, `[0,[1]]`, `]}}}]}`),
		"small runs":       fill(patches+`{"a":{`, `"%x":{"__buf":1,"len":9,"runs":[[0,[1]]]}`, `}}]}`),
		"values":           fill(patches+`{"a":{"f":{"__buf":1,"len":9,"runs":[[0,[`, `1`, `]]]}}}]}`),
		"text":             patches + `{"a":{"f":"` + strings.Repeat("x", size) + `"}}]}`,
	} {
		t.Run(name, func(t *testing.T) {
			raw := []byte(text)
			p := NewParser(Limits{})
			before := heap()
			m, err := p.Parse(raw)
			if err != nil || m.Kind != Patch {
				t.Fatal(m, err)
			}
			held := heap() - before
			if weight := Weight(raw) - len(raw); held > weight+16<<10 {
				t.Errorf("%d bytes are held, %.1f times the text; the budget is asked for %d", held, float64(held)/float64(len(raw)), weight)
			}
			runtime.KeepAlive(raw)
			p.Done()
			m = nil
			if left := heap() - before + len(text); left > 64<<10 {
				t.Errorf("%d bytes are left", left)
			}
			runtime.KeepAlive(p)
		})
	}
}
