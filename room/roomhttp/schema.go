package roomhttp

import (
	"encoding/json"
	"net/http"
	"slices"

	"github.com/weftsync/weft/internal/engine/rules"
)

func (a *api) schemaOperations() []operation {
	return []operation{{
		method: "GET", path: "/v1/schema", id: "getSchema", scope: anyScope,
		summary: "Returns the schema that is in force on this node: the components of the preset and of the application.",
		status:  http.StatusOK, responseBody: asJSON(documentSchema{}),
		do: a.getSchema,
	}}
}

type documentSchema struct {
	Components map[string]componentSchema `json:"components" doc:"By name. Empty if the node has no schema."`
}

type componentSchema struct {
	Sync      string                  `json:"sync,omitempty" enum:"document,ephemeral" doc:"ephemeral means presence."`
	Singleton bool                    `json:"singleton"`
	Versions  []string                `json:"versions" nullable:"false" doc:"The names of the migrations, oldest first. Write the last name as _version."`
	Fields    map[string]*fieldSchema `json:"fields"`
}

type fieldSchema struct {
	Type       string          `json:"type" enum:"string,number,boolean,binary,enum,ref,array,tuple,buffer"`
	Btype      string          `json:"btype,omitempty" doc:"The kind of a number, such as float64 or uint8."`
	MaxLength  int             `json:"maxLength,omitempty" doc:"The bytes of a string or a binary, or the elements of an array."`
	Length     int             `json:"length,omitempty" doc:"The elements of a tuple."`
	Size       int             `json:"size,omitempty" doc:"The elements of a buffer."`
	ElementDef *fieldSchema    `json:"elementDef,omitempty"`
	Values     []string        `json:"values,omitempty" nullable:"false" doc:"The values of an enum."`
	Default    json.RawMessage `json:"default,omitempty"`
	Format     string          `json:"format,omitempty" enum:"html,url,rank" doc:"What the rules require of a string. A rank is a fractional index such as a1."`
	Range      []float64       `json:"range,omitempty" nullable:"false" doc:"The lowest and the highest number, if the preset limits them."`
}

func shownField(d *rules.Def) *fieldSchema {
	if d == nil {
		return nil
	}
	f := &fieldSchema{
		Type: d.Type, Btype: d.Btype, MaxLength: d.MaxLength, Length: d.Length, Size: d.Size,
		ElementDef: shownField(d.ElementDef), Values: d.Values, Default: d.Default,
	}
	if d.Type == "number" && (d.Highest != 0 || d.Within != nil) {
		f.Range = new(d.Bounds())[:]
	}
	return f
}

func shownComponent(set *rules.Set, name string) componentSchema {
	c := set.Schema[name]
	shown := componentSchema{c.Sync, c.Singleton, append([]string{}, c.Versions...), map[string]*fieldSchema{}}
	for field, def := range c.Fields {
		f := shownField(&def)
		switch place := (rules.Field{Component: name, Name: field}); {
		case def.Rank:
			f.Format = "rank"
		case slices.Contains(set.HTML, place):
			f.Format = "html"
		case slices.Contains(set.URLs, place):
			f.Format = "url"
		}
		shown.Fields[field] = f
	}
	return shown
}

func (a *api) getSchema(x *exchange) error {
	shown := documentSchema{map[string]componentSchema{}}
	if set := rules.Current(a.driven.Rules); set != nil {
		for name := range set.Schema {
			shown.Components[name] = shownComponent(set, name)
		}
	}
	return x.send(http.StatusOK, shown)
}
