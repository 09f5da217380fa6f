package rules

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Component is a component or a singleton as the application defines it.
type Component struct {
	Sync      string         `json:"sync"`      // "document" or "ephemeral"
	Singleton bool           `json:"singleton"` // a document has one, without an entity
	Versions  []string       `json:"versions"`  // the names of its migrations, oldest first
	Fields    map[string]Def `json:"fields"`    // by name
}

// Def defines a field, with the names that the client's own definitions use.
type Def struct {
	Type       string          `json:"type"`       // such as "number", "string" or "tuple"
	Btype      string          `json:"btype"`      // how a number is held, such as "float32" or "uint8"
	MaxLength  int             `json:"maxLength"`  // bytes of a string or a binary, or elements of an array
	Length     int             `json:"length"`     // of a tuple
	Size       int             `json:"size"`       // of a buffer
	ElementDef *Def            `json:"elementDef"` // of a tuple, an array or a buffer
	Values     []string        `json:"values"`     // of an enum
	Default    json.RawMessage `json:"default"`
	// Highest, unless it is 0, makes a number of any btype a count: a whole number from 0 to Highest. Only a preset sets it.
	Highest float64 `json:"-"`
	// Within, unless it is nil, has the lowest and the highest value of a number. Only a preset sets it.
	Within *[2]float64 `json:"-"`
	// Rank makes a string a fractional index; see rank.go. Only a preset sets it.
	Rank bool `json:"-"`
	// Coded marks a string that only programs read, such as the name of a font. Only a preset sets it.
	Coded bool `json:"-"`
	// Preset is the preset's definition, if an application's schema repeats the component. A value of an
	// older version must fit either definition.
	Preset *Def `json:"-"`
}

// The client's defaults if a definition has no maxLength.
const (
	stringBytes = 512
	binaryBytes = 256
)

// ranges has the lowest and the highest value of each btype.
var ranges = map[string][2]float64{
	"int8": {math.MinInt8, math.MaxInt8}, "int16": {math.MinInt16, math.MaxInt16}, "int32": {math.MinInt32, math.MaxInt32},
	"uint8": {0, math.MaxUint8}, "uint16": {0, math.MaxUint16}, "uint32": {0, math.MaxUint32},
	"float32": {-math.MaxFloat32, math.MaxFloat32}, "float64": {-math.MaxFloat64, math.MaxFloat64},
}

// byteDef defines the elements of a binary.
var byteDef = &Def{Type: "number", Btype: "uint8"}

// Validate returns an error that completes the sentence "the field …" unless the client could have made d.
func (d *Def) Validate() error {
	switch d.Type {
	case "string", "binary", "boolean", "ref":
	case "number":
		if _, known := ranges[d.Btype]; !known {
			return fmt.Errorf("has the btype %q, but needs one such as float64 or uint8", d.Btype)
		}
	case "enum":
		if len(d.Values) == 0 {
			return errors.New("is an enum without values")
		}
	case "tuple", "array", "buffer":
		hasElements := d.ElementDef != nil && d.ElementDef.ElementDef == nil // there is no list of lists
		hasLength := d.maxLen() > 0 && d.maxLen() <= 1<<24
		if !hasElements || !hasLength {
			return errors.New("is a list that lacks its length or its elementDef")
		}
		return d.ElementDef.Validate()
	default:
		return fmt.Errorf("has the unknown type %q", d.Type)
	}
	return nil
}

// IsCoded reports whether the field's strings are for programs, so that a search for text passes over them.
func (d *Def) IsCoded() bool {
	return d != nil && (d.Coded || d.Type == "enum" || d.Type == "ref" || d.ElementDef.IsCoded() || d.Preset.IsCoded())
}

// Bounds returns the lowest and the highest value of a number.
func (d *Def) Bounds() [2]float64 {
	r := ranges[d.Btype]
	if d.Highest != 0 {
		return [2]float64{0, min(r[1], d.Highest)}
	}
	if d.Within != nil {
		return [2]float64{max(r[0], d.Within[0]), min(r[1], d.Within[1])}
	}
	return r
}

// Bounded returns d with a range for its number, or for its elements.
func (d *Def) Bounded(within *[2]float64) Def {
	bounded := *d
	bounded.Within = within
	if d.ElementDef != nil {
		bounded.ElementDef = new(d.ElementDef.Bounded(within))
	}
	return bounded
}

// isInteger reports whether a number must be an integer.
func (d *Def) isInteger() bool { return d.Btype[0] != 'f' || d.Highest != 0 }

// element returns the definition of a list's elements, or nil if d is no list.
func (d *Def) element() *Def {
	if d.Type == "binary" {
		return byteDef
	}
	return d.ElementDef
}

// maxLen returns the maximum number of elements of a list, or of bytes of a string.
func (d *Def) maxLen() int {
	switch d.Type {
	case "tuple":
		return d.Length
	case "buffer":
		return d.Size
	case "string":
		return cmp.Or(d.MaxLength, stringBytes)
	case "binary":
		return cmp.Or(d.MaxLength, binaryBytes)
	}
	return d.MaxLength
}

// fallback returns what a page shows for the field if a component lacks it.
func (d *Def) fallback() []byte {
	if len(d.Default) > 0 && d.checkValue(d.Default, d.maxLen()) == "" {
		return d.Default
	}
	switch d.Type {
	case "number":
		return []byte("0")
	case "boolean":
		return []byte("false")
	case "string":
		return []byte(`""`)
	case "ref":
		return []byte("null")
	case "enum":
		return []byte(quoted(slices.Min(d.Values)))
	case "tuple":
		return []byte("[" + strings.Repeat(","+string(d.ElementDef.fallback()), d.Length)[1:] + "]")
	}
	return []byte("[]")
}

// expectation completes the sentence "the field must be …".
func (d *Def) expectation() string {
	switch d.Type {
	case "number":
		if r := d.Bounds(); d.isInteger() {
			return fmt.Sprintf("a whole number from %.0f to %.0f", math.Ceil(r[0]), r[1])
		} else if d.Within != nil {
			return fmt.Sprintf("a number from %s to %.0f", strconv.FormatFloat(r[0], 'f', -1, 64), r[1])
		}
		return "a number (" + d.Btype + ")"
	case "boolean":
		return "true or false"
	case "string":
		if d.Rank {
			return fmt.Sprintf("empty, or a fractional index of at most %d letters and digits: a0 to az, then b00 to bzz, and so on", d.maxLen())
		}
		return fmt.Sprintf("a string of at most %d bytes", d.maxLen())
	case "ref":
		return "an entity's id or null"
	case "enum":
		return "one of " + strings.Join(d.Values, ", ")
	case "tuple":
		return fmt.Sprintf("a list of %d values, each %s", d.Length, d.ElementDef.expectation())
	}
	return fmt.Sprintf("a list of at most %d values, each %s", d.maxLen(), d.element().expectation())
}
