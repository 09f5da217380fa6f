package wire

import (
	"strings"
	"testing"
)

func TestSkim(t *testing.T) {
	long := strings.Repeat("x", LongestParsed)
	const all = `{"weft:tell":[{}],"weft:tellAll":true}`
	for text, want := range map[string]string{
		`{"documentPatches":[{"a":{"t":"` + long + `"}},7,{"b":null}],"type":"patch","other":1}`: `{"type":"patch","weft:tell":[{"a":{"_exists":0},"b":{"_exists":0}}]}`,
		`{"lastTimestamp":3,"ephemeralPatches":[{"c":{}}],"documentPatches":[]}`:                 `{"ephemeralPatches":[{"c":{}}],"lastTimestamp":3}`,
		`{"documentPatches":[{"a":{},"` + long + `":{}}]}`:                                       all,
		`{"documentPatches":[{"a":{}}],"ephemeralPatches":["` + long + `"]}`:                     all,
		`{"messageId":"` + long + `"}`:                                                           `{"messageId":null}`,
		`{` + strings.Repeat(`"type":"patch",`, LongestParsed/4) + `"x":1}`:                      `{"type":"patch"}`,
		`{"documentPatches":[{}]}`:                                                               `{"weft:tell":[{}]}`,
		`{"documentPatches":[{}],"expect":{"` + long + `":{}},"after":"t.1","first":1}`:          `{"weft:tell":[{}]}`,
		`{"documentPatches":{}}`:                                                                 `{}`,
		`{"documentPatches":[{"a":{}}`:                                                           ``,
		`[]`:                                                                                     ``,
	} {
		if got := NewParser(Limits{}).Skim([]byte(text)); string(got) != want {
			t.Errorf("%.80s\nbecame %.200s\nwant   %s", text, got, want)
		}
	}
}
