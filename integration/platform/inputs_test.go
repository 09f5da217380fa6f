//go:build platform

package platform

import (
	"fmt"
	"strings"
)

// repeat joins the items that make up about the given bytes.
func repeat(bytes int, item func(i int) string) string {
	var b strings.Builder
	for i := 0; b.Len() < bytes; i++ {
		if i > 0 {
			b.WriteByte(',')
		}
		b.WriteString(item(i))
	}
	return b.String()
}

func always(text string) func(int) string { return func(int) string { return text } }

// input builds a text of about the given bytes.
type input func(bytes int) string

// boards are the members of a state or a patch. For the same bytes, they take very different amounts of memory.
var boards = map[string]input{
	"notes": func(bytes int) string {
		return repeat(bytes, func(i int) string {
			return fmt.Sprintf(`"%036d/block":{"_exists":true,"tag":"sticky-note","position":[%d,%d],"size":[200,200],"rotateZ":0,`+
				`"flip":[false,false],"rank":"a%d","resizeMode":"default","parentId":null,"layerId":null}`, i, i, i, i)
		})
	},
	"tiny components": func(bytes int) string {
		return repeat(bytes, func(i int) string { return fmt.Sprintf(`"%x/a":{"_exists":true}`, i) })
	},
	"wrong values": func(bytes int) string {
		return repeat(bytes, func(i int) string {
			return fmt.Sprintf(`"%x/block":{"_exists":true,"tag":0,"position":0,"size":0,"rotateZ":"","flip":0,"rank":0}`, i)
		})
	},
	"one wide component": func(bytes int) string {
		return `"a/a":{"_exists":true,` + repeat(bytes, func(i int) string { return fmt.Sprintf(`"%x":0`, i) }) + `}`
	},
	"long texts": func(bytes int) string {
		text := strings.Repeat("x", 50<<10)
		return repeat(bytes, func(i int) string { return fmt.Sprintf(`"%x/a":{"_exists":true,"t":"%s"}`, i, text) })
	},
	"strokes": func(bytes int) string {
		points := repeat(4<<10, always("1"))
		return repeat(bytes, func(i int) string { return fmt.Sprintf(`"%x/a":{"_exists":true,"p":[%s]}`, i, points) })
	},
}

// around returns every board between a head and a tail.
func around(head, tail string) map[string]input {
	all := map[string]input{}
	for name, board := range boards {
		all[name] = func(bytes int) string { return head + board(bytes) + tail }
	}
	return all
}

// with adds an input that is a list of items between a head and a tail.
func with(all map[string]input, name, head string, item func(int) string, tail string) map[string]input {
	all[name] = func(bytes int) string { return head + repeat(bytes, item) + tail }
	return all
}

// largeBodies has the inputs of the operations that take more than a megabyte, by their ids and content types.
func largeBodies() map[string]map[string]input {
	documents := func() map[string]input {
		key := func(i int) string { return fmt.Sprintf(`"%x/a":{"f":1}`, i) }
		return with(around(`{"timestamp":1,"state":{`, `}}`), "only timestamps", `{"timestamp":1,"state":{},"timestamps":{`, key, `}}`)
	}
	patches := around(`{"documentPatches":[{`, `}]}`)
	with(patches, "empty patches", `{"documentPatches":[`, always(`{}`), `]}`)
	with(patches, "a delta", `{"documentPatches":[{"a/a":{"_exists":true,"p":{"__buf":1,"len":1,"runs":[[0,[`, always(`1`), `]]]}}}]}`)
	steps := map[string]input{"copies": func(bytes int) string {
		copies := repeat(100, always(`{"op":"copy","from":"/a~1a/p","path":"/a~1a/p/-"}`))
		return `[{"op":"add","path":"/a~1a","value":{"p":[` + repeat(bytes/16, always(`{"a":1}`)) + `]}},` + copies + `]`
	}}
	for name, value := range map[string]string{"tiny numbers": `0`, "tiny objects": `{"a":0}`, "tiny lists": `[]`} {
		with(steps, name, `[{"op":"add","path":"/a~1a","value":{"p":[`, always(value), `]}}]`)
	}
	key := func(i int) string { return fmt.Sprintf(`"%x"`, i) }
	return map[string]map[string]input{
		"createRoom application/json":               documents(),
		"previewRepair application/json":            documents(),
		"patchDocument application/json":            patches,
		"patchDocument application/json-patch+json": steps,
		"putPresence application/json":              around(`{"ephemeralPatches":[{`, `}]}`),
		"restoreRoom application/json": with(around(`{"document":{"timestamp":1,"state":{`, `}}}`),
			"many keys", `{"document":{"timestamp":1,"state":{}},"keys":[`, key, `]}`),
		"putFile application/octet-stream": {"bytes": func(bytes int) string { return strings.Repeat("x", bytes) }},
	}
}
