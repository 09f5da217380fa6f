package roomhttp

import (
	"bytes"
	"cmp"
	stdjson "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
)

// step is one operation of a JSON Patch.
type step struct {
	Op    string             `json:"op" doc:"add, remove, replace, move, copy or test."`
	Path  *string            `json:"path" nullable:"false" doc:"/key/field, and further into the field's value. In a key, / is written ~1 and ~ is ~0."`
	From  *string            `json:"from,omitempty" doc:"For move and copy."`
	Value stdjson.RawMessage `json:"value,omitempty" doc:"For add, replace and test. Adding a component, or adding to one, creates it if needed."`

	path, from []string
}

const (
	// maxSteps is how many operations a JSON Patch may have.
	maxSteps = 10_000
	// maxCopied limits how much a patch may copy or compare, counting values and bytes of text.
	maxCopied = 32 << 20
	// maxMoved limits how many list elements may be shifted by insertions and removals.
	maxMoved = 100_000_000
	// maxPointer is the maximum length of a path, in bytes.
	maxPointer = 8 << 10
)

// parseSteps reads a JSON Patch from a body that has passed [decodeBody].
func parseSteps(text []byte) ([]step, error) {
	var steps []step
	var err error
	d := jsontext.NewDecoder(bytes.NewBuffer(text), json.WithUnmarshalers(json.UnmarshalFromFunc(func(d *jsontext.Decoder, to *stdjson.RawMessage) error {
		value, err := d.ReadValue()
		end := int(d.InputOffset())
		*to = text[end-len(value) : end] // may be long, so not copied
		return err
	})))
	if d.PeekKind() != '[' {
		err = json.UnmarshalDecode(d, &steps) // only to get the error
	} else if _, err = d.ReadToken(); err == nil {
		for err == nil && d.PeekKind() != ']' {
			if len(steps) == maxSteps {
				return nil, problem(http.StatusRequestEntityTooLarge, "a JSON Patch is limited to %d operations; send it in parts", maxSteps)
			}
			steps = append(steps, step{})
			err = json.UnmarshalDecode(d, &steps[len(steps)-1])
		}
		if err == nil {
			_, err = d.ReadToken()
		}
	}
	var wrong *json.SemanticError
	switch {
	case errors.As(err, &wrong):
		return nil, problem(http.StatusBadRequest, "%s has the wrong type: a JSON Patch is a list of operations", cmp.Or(truncate(string(wrong.JSONPointer)), "the body"))
	case err != nil:
		return nil, ambiguous(text, err)
	}
	for i := range steps {
		if err := steps[i].check(); err != nil {
			return nil, problem(http.StatusBadRequest, "/%d: %s", i, err.Error())
		}
	}
	return steps, nil
}

func (s *step) check() (err error) {
	if s.Path == nil {
		return errors.New("path is missing")
	}
	if s.path, err = pointer("path", *s.Path); err != nil {
		return err
	}
	switch s.Op {
	case "add", "replace", "test":
		if s.Value == nil {
			return errors.New("value is missing")
		}
	case "move", "copy":
		if s.From == nil {
			return errors.New("from is missing")
		}
		if s.from, err = pointer("from", *s.From); err != nil {
			return err
		}
		if s.Op == "move" && len(s.from) < len(s.path) && slices.Equal(s.from, s.path[:len(s.from)]) {
			return errors.New("a value cannot be moved into itself: path is inside from")
		}
	case "remove":
	default:
		return errors.New("op must be add, remove, replace, move, copy or test")
	}
	return nil
}

// pointer parses a JSON Pointer (RFC 6901).
func pointer(what, text string) ([]string, error) {
	if text == "" {
		return nil, fmt.Errorf("%s must name a component, as /key does", what)
	}
	if text[0] != '/' {
		return nil, fmt.Errorf("%s must begin with /", what)
	}
	if len(text) > maxPointer {
		return nil, fmt.Errorf("%s has more than %d bytes", what, maxPointer)
	}
	names := strings.Split(text[1:], "/")
	for i, name := range names {
		if strings.Count(name, "~") != strings.Count(name, "~0")+strings.Count(name, "~1") {
			return nil, fmt.Errorf("in %s, ~ is written ~0", what)
		}
		names[i] = strings.ReplaceAll(strings.ReplaceAll(name, "~1", "/"), "~0", "~")
	}
	return names, nil
}

// keysOf returns the keys of the components that a patch refers to.
func keysOf(steps []step) []string {
	keys := map[string]bool{}
	for _, s := range steps {
		keys[s.path[0]] = true
		if s.from != nil {
			keys[s.from[0]] = true
		}
	}
	return slices.Sorted(maps.Keys(keys))
}
