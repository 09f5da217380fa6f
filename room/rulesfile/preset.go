package rulesfile

import (
	_ "embed"
	"slices"

	"github.com/weftsync/weft/internal/rules"
)

// presets has what a file can extend.
var presets = map[string]func(*reader) error{"woven-canvas": (*reader).wovenCanvas}

// wovenCanvasSchema is generated from the editor's packages. TestGeneratedSchemas in integration/ compares
// them, and says how to write it again.
//
//go:embed woven-canvas.json
var wovenCanvasSchema []byte

// wovenCanvasEntities leaves 200 of the 5000 slots of the editor's world free. Each person in the room takes
// one, as does each of the page's own handles, pointers and commands, and a new shape until it is refused.
const wovenCanvasEntities = 4800

// wovenCanvasGeometry has the fields of an arrow that the editor recomputes by itself.
var wovenCanvasGeometry = map[string][]string{
	"block":      {"position", "size"},
	"arcArrow":   {"value", "trimStart", "trimEnd"},
	"elbowArrow": {"points", "pointCount", "trimStart", "trimEnd"},
}

func (r *reader) wovenCanvas() error {
	c := &r.Config
	c.MaxEntities = wovenCanvasEntities
	c.Trees = []rules.Tree{
		{Field: rules.Field{Component: "block", Name: "parentId"}, Position: "position"},
		{Field: rules.Field{Component: "layer", Name: "parentId"}},
	}
	c.HTML = []rules.Field{{Component: "text", Name: "content"}}
	// An iframe shows url if embedUrl is empty. An avatar or an asset only ever becomes an image, which runs nothing.
	c.URLs = []rules.Field{{Component: "embed", Name: "embedUrl"}, {Component: "embed", Name: "url"}}
	spot := func(component, name string) rules.Spot {
		return rules.Spot{Field: rules.Field{Component: component, Name: name}}
	}
	c.Locks = []rules.Lock{{Spot: spot("layer", "locked"), Covers: new(spot("block", "layerId"))}}
	c.Follows = []rules.Spot{spot("connector", "startBlock"), spot("connector", "endBlock")}
	if err := r.addSchemaFile(wovenCanvasSchema); err != nil {
		return err
	}
	for component, described := range c.Schema {
		for name := range described.Fields {
			if !slices.Contains(wovenCanvasGeometry[component], name) {
				c.Chosen = append(c.Chosen, rules.Field{Component: component, Name: name})
			}
		}
	}
	// The editor counts up to this in every frame. Its own strokes have at most 256 points.
	for _, name := range []string{"penStroke", "elbowArrow"} {
		count := c.Schema[name].Fields["pointCount"]
		count.Highest = 4096
		c.Schema[name].Fields["pointCount"] = count
	}
	return nil
}
