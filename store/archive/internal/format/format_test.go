package format_test

import (
	"strings"
	"testing"

	"github.com/weftsync/weft/room"
	. "github.com/weftsync/weft/store/archive/internal/fixture"
	"github.com/weftsync/weft/store/archive/internal/format"
)

func TestStoredBytesOfAHead(t *testing.T) {
	const stored = `{"format":1,"room":"e8","write":"w","saved":9,"timestamp":1,"exists":true,"keys":1,"bytes":2,"seq":1,` +
		`"snapshots":[{"name":"0123456789abcdef","stored":3,"crc":4,"size":5,"seq":0,"timestamp":0,"time":6}],` +
		`"inline":{"changes":1,"from":0,"to":1,"start":7,"end":7}}` + "\n\x04{}" + "\x0e\x00\x02\x08edit\x00\x00\x00\x04[]"
	h, err := format.ParseHead("r", []byte(stored))
	Succeeds(t, err)
	changes, err := h.Inline.Parse(h.InlineData)
	Succeeds(t, err)
	h.Inline = format.Span{}
	h.InlineData = h.Inline.Add(nil, changes[0])
	Equals(t, "the head", string(h.Encode()), stored)
}

func TestIsTextOf(t *testing.T) {
	const document = `{"timestamp":2,"state":{"a/b":{"_exists":true,"x":1}},"timestamps":{"a/b":{"_exists":1,"x":2}}`
	s, err := room.ParseSnapshot([]byte(document + `,"forgotten":[[0,1]]}`))
	Succeeds(t, err)
	for text, want := range map[string]bool{
		document + "}":                     true,
		document + `,"forgotten":[[1,2]]}`: true,
		document + `,"forgotten":[[2,1]]}`: false,
		document + "}x":                    false,
		document:                           false,
		"":                                 false,
		document[:len(document)-1]:         false,
		strings.Replace(document, `"x":1`, `"x":3`, 1) + "}":      false,
		strings.Replace(document, `"x":2`, `"x":1`, 1) + "}":      false,
		strings.Replace(document, `2}}`, `2},"c/d":{}}`, 1) + "}": false,
	} {
		if got := format.IsTextOf([]byte(text), s); got != want {
			t.Errorf("%s: got %t", text, got)
		}
	}
}
