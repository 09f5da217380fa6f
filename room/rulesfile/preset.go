package rulesfile

import (
	_ "embed"
	"slices"
	"strings"

	"github.com/weftsync/weft/internal/engine/rules"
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
	spot := func(component, name string) rules.FieldRef {
		return rules.FieldRef{Field: rules.Field{Component: component, Name: name}}
	}
	c.Locks = []rules.Lock{{FieldRef: spot("layer", "locked"), Covers: new(spot("block", "layerId"))}}
	c.Follows = []rules.FieldRef{spot("connector", "startBlock"), spot("connector", "endBlock")}
	c.Rotations = []rules.Field{{Component: "block", Name: "rotateZ"}}
	c.Anchors = []rules.Field{{Component: "connector", Name: "startBlockUv"}, {Component: "connector", Name: "endBlockUv"}, {Component: "block", Name: "flip"}}
	if err := r.addSchemaFile(wovenCanvasSchema); err != nil {
		return err
	}
	// Woven Canvas 2.1 has this field, and the generated schema is that of 1.7. The block has the size of the cropped region.
	c.Schema["image"].Fields["crop"] = rules.Def{Type: "tuple", Length: 4, ElementDef: &rules.Def{Type: "number", Btype: "float64"}, Default: []byte("[0,0,1,1]")}
	c.Ties = [][2]rules.Field{{{Component: "image", Name: "crop"}, {Component: "block", Name: "size"}}}
	r.guardEditorValues()
	c.ManualLast = []rules.Field{{Component: "arcArrow", Name: "value"}} // three points, and the thickness
	for component, described := range c.Schema {
		for name := range described.Fields {
			if !slices.Contains(wovenCanvasGeometry[component], name) {
				c.Manual = append(c.Manual, rules.Field{Component: component, Name: name})
			}
		}
	}
	return nil
}

// guardEditorValues rules out the values that have the right type and still stop the editor. It also marks the
// strings that hold no prose.
func (r *reader) guardEditorValues() {
	guard := func(fields string, change func(*rules.Def)) {
		for field := range strings.FieldsSeq(fields) {
			component, name, _ := strings.Cut(field, ".")
			def := r.Schema[component].Fields[name]
			change(&def)
			r.Schema[component].Fields[name] = def
		}
	}
	within := func(lowest, highest float64) func(*rules.Def) {
		return func(d *rules.Def) { *d = d.Bounded(&[2]float64{lowest, highest}) }
	}
	// The editor counts up to this in every frame. Its own strokes have at most 256 points.
	guard("penStroke.pointCount elbowArrow.pointCount", func(d *rules.Def) { d.Highest = 4096 })
	// It derives new ranks from those of blocks, and only compares the ranks of layers.
	guard("block.rank", func(d *rules.Def) { d.Rank = true })
	guard("block.tag block.rank layer.rank shape.kind text.fontFamily asset.identifier", func(d *rules.Def) { d.Coded = true })
	// To see whether a selection box touches a line, it walks along the line in steps of the line's thickness.
	guard("penStroke.thickness", within(0.001, 1e9))
	guard("block.position block.size penStroke.points", within(-1e9, 1e9))
	guard("connector.startBlockUv connector.endBlockUv elbowArrow.points", within(-1e6, 1e6)) // in multiples of a block's size
	guard("image.crop", within(0, 1))                                                         // in fractions of the whole image
}
