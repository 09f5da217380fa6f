package rulesfile

import (
	_ "embed"
	"slices"

	"github.com/weftsync/weft/internal/rules"
)

// presets has what a file can extend.
var presets = map[string]func(*rules.Config) error{"woven-canvas": wovenCanvas}

// wovenCanvasSchema is generated from the editor's packages. TestGeneratedSchemas in integration/ compares
// them, and says how to write it again.
//
//go:embed woven-canvas.json
var wovenCanvasSchema []byte

// wovenCanvasEntities leaves 200 of the 5000 slots of the editor's world free. Each person in the room takes
// one, as does each of the page's own handles, pointers and commands, and a new shape until it is refused.
const wovenCanvasEntities = 4800

func wovenCanvas(c *rules.Config) error {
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
	if err := addSchemaFile(c, wovenCanvasSchema); err != nil {
		return err
	}
	// The editor counts up to this in every frame. Its own strokes have at most 256 points.
	for _, name := range []string{"penStroke", "elbowArrow"} {
		count := c.Schema[name].Fields["pointCount"]
		count.Highest = 4096
		c.Schema[name].Fields["pointCount"] = count
	}
	return nil
}

// extended returns an application's component with all that the preset guards in the component of that name.
// A generated schema repeats the editor's components, and knows nothing of the guards.
func extended(c *rules.Config, name string, app rules.Component) rules.Component {
	preset, repeats := c.Schema[name]
	if !repeats {
		return app
	}
	app.Sync, app.Singleton = preset.Sync, preset.Singleton
	for field, was := range preset.Fields {
		def, given := app.Fields[field]
		if !given || def.Type != was.Type && (was.Highest != 0 || needsType(c, rules.Field{Component: name, Name: field})) {
			def = was
		}
		if def.Preset = &was; was.Highest != 0 { // the application may have made space for more points
			def.Highest = max(was.Highest, float64(app.Fields["points"].Size/2))
		}
		app.Fields[field] = def
	}
	return app
}

// needsType reports whether a tree, a lock or follows depends on the type of a field.
func needsType(c *rules.Config, f rules.Field) bool {
	return slices.ContainsFunc(c.Trees, func(t rules.Tree) bool {
		return t.Component == f.Component && (t.Name == f.Name || t.Position == f.Name)
	}) ||
		slices.ContainsFunc(c.Locks, func(l rules.Lock) bool { return l.Field == f || l.Covers != nil && l.Covers.Field == f }) ||
		slices.ContainsFunc(c.Follows, func(s rules.Spot) bool { return s.Field == f })
}
