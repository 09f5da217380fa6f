package roomhttp

import (
	"compress/gzip"
	"encoding/binary"
	"net/http"
	"strings"
	"testing"
	"unicode/utf16"
)

func gzipped(text string) string {
	var b strings.Builder
	w := gzip.NewWriter(&b)
	_, _ = w.Write([]byte(text))
	_ = w.Close()
	return b.String()
}

func inUTF16(order binary.AppendByteOrder, text string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

func TestBodiesAsTheyAreSent(t *testing.T) {
	const text = `{"timestamp":1,"state":{"a":{"_exists":true,"x":"é😀"}},"timestamps":{"a":{"_exists":1,"x":1}}}`
	for _, c := range [][]string{
		{"\ufeff" + text},
		{inUTF16(binary.LittleEndian, text)},
		{inUTF16(binary.BigEndian, text), "Content-Type", "application/json; charset=utf-16"},
		{gzipped(text), "Content-Encoding", "GZIP"},
		{gzipped(inUTF16(binary.LittleEndian, text)), "Content-Encoding", "identity, x-gzip"},
		{text, "Content-Type", "application/x-www-form-urlencoded"},
		{text, "Content-Type", "Text/Plain;charset=UTF-8"},
		{text, "Content-Type", "application/vnd.example+json"},
	} {
		x := start(t)
		x.do("PUT", "/v1/rooms/r", c[0], c[1:]...)
		x.get(doc).is(http.StatusOK, text)
	}
}

func TestEveryBodyIsReadAlike(t *testing.T) {
	x := start(t, func(c *Config) { c.Limits.MaxDocumentBytes, c.Limits.MaxMessageBytes = smallBody, smallBody })
	x.create("r")
	for _, o := range (&api{config: Config{Host: x.host}}).operations() {
		if o.requestBody == nil || o.id == "putFile" || o.scope == Webhooks { // a file is no JSON, and there are no endpoints
			continue
		}
		send := func(body string, headers ...string) *answer {
			return x.do(o.method, inPath.ReplaceAllString(o.path, "r"), body, headers...)
		}
		send("{\n\"a\":\"caf\xe9\"}").refused(http.StatusBadRequest, "line 2, column 9 (byte 10): this is not UTF-8 text")
		send("{\n\"a\":{\"b\":nope}}").refused(http.StatusBadRequest, "in /a/b, line 2, column 11")
		send("{}\n{}").refused(http.StatusBadRequest, "line 2, column")
		send(`{"a":[1`).refused(http.StatusBadRequest, "line 1, column 8")
		send("{}", "Content-Type", "application/xml").refused(http.StatusUnsupportedMediaType, "send application/json")
		send("{}", "Content-Type", "application/merge-patch+json").refused(http.StatusUnsupportedMediaType, "send application/json")
		send("{}", "Content-Encoding", "br").refused(http.StatusUnsupportedMediaType, "gzip")
		send("{}", "Content-Encoding", "gzip").refused(http.StatusBadRequest, "not gzip")
		send(gzipped("{}")[:15], "Content-Encoding", "gzip").refused(http.StatusBadRequest, "incomplete")
		send(gzipped("{}"+strings.Repeat(" ", smallBody)), "Content-Encoding", "gzip").refused(http.StatusRequestEntityTooLarge, "65536 bytes")
	}
}

func TestExistsMustBeABoolean(t *testing.T) {
	x := start(t)
	x.do("PUT", "/v1/rooms/r", example)
	for _, field := range []string{`"_exists":"false"`, `"_exists":0`, `"_exists":null`, `"\u005fexists":{}`} {
		state := `{"a":{"_exists":true,"x":[{}]},"n/N":{"x":1,` + field + `}}`
		document := `{"timestamp":0,"state":` + state + `}`
		x.do("PATCH", doc, `{"documentPatches":[{},`+state+`]}`).refused(http.StatusBadRequest, "/documentPatches/1/n~1N/_exists must be true or false")
		x.do("PUT", "/v1/rooms/s", document).refused(http.StatusBadRequest, "/state/n~1N/_exists")
		x.do("POST", "/v1/rooms/r/restore", `{"document":`+document+`}`).refused(http.StatusBadRequest, "/document/state/n~1N/_exists")
		x.do("PUT", "/v1/rooms/r/presence/c", `{"ephemeralPatches":[`+state+`]}`).refused(http.StatusBadRequest, "/ephemeralPatches/0/n~1N/_exists")
	}
	x.do("PUT", "/v1/rooms/s", `{"timestamp":2,"documentPatches":[]}`).refused(http.StatusBadRequest, "no state")
	x.get(doc).is(http.StatusOK, example)
	x.do("PATCH", doc, `{"documentPatches":[{"_exists":{"_exists":true,"x":{"_exists":"yes"},"y":"_exists"}}]}`).is(http.StatusOK, `{"timestamp":"*"}`)
}

func TestMoveIntoItself(t *testing.T) {
	x := start(t)
	x.do("PUT", "/v1/rooms/r", `{"timestamp":1,"state":{"a":{"l":[[1],[2]]}}}`)
	for _, pointers := range []string{`"from":"/a/l/0","path":"/a/l/0/0"`, `"from":"/a","path":"/a/x"`} {
		x.do("PATCH", doc, `[{"op":"move",`+pointers+`}]`, "Content-Type", jsonPatch).refused(http.StatusBadRequest, "into itself")
	}
	x.do("PATCH", doc, `[{"op":"copy","from":"/a/l/0","path":"/a/l/0/0"}]`, "Content-Type", jsonPatch).is(http.StatusOK, `{"timestamp":"*"}`)
}

// The handler returns, so the connection is free for the next request.
func TestHeadOfStreams(t *testing.T) {
	x := start(t)
	x.create("r")
	x.server.Client().Transport.(*http.Transport).MaxConnsPerHost = 1
	for _, path := range []string{"/v1/rooms/r/changes", "/v1/events", "/v1/trace?room=r"} {
		if a := x.do("HEAD", path, "", "Accept", eventStream).is(http.StatusOK, ""); a.header.Get("Content-Type") != eventStream {
			t.Errorf("%s: %v", path, a.header)
		}
		x.get("/v1/rooms/none").refused(http.StatusNotFound, "")
	}
}
