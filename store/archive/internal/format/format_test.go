package format_test

import (
	"testing"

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
