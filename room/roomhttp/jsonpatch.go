package roomhttp

import (
	"encoding/json/jsontext"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/weftsync/weft/internal/memory/cost"
)

// A JSON Patch (RFC 6902) is applied to the current state of the components it refers to, and the
// fields it touched are written back. The root is the document's state: /a~1Block/x is field x of
// a/Block.

// patching is a document to which a JSON Patch is being applied.
type patching struct {
	state   object                     // components by key, deleted ones too
	touched map[string]map[string]bool // fields by key; no fields means deleted
	removed map[string]bool            // keys of components that were removed, and may have been added again
	copied  int
	moved   int

	reserve func(bytes int) error // is called before a value is copied
	refusal error                 // of reserve
}

// patchesOf applies steps to a snapshot's JSON and returns the equivalent list of document patches. It calls
// reserve with the memory of each value that a step is about to copy.
func patchesOf(steps []step, snapshot []byte, reserve func(bytes int) error) ([]byte, error) {
	var states [2]object // two copies, since values are changed in place
	for i := range states {
		all, err := decode(snapshot)
		if err != nil {
			return nil, err
		}
		root, _ := all.(object)
		states[i], _ = root["state"].(object)
	}
	before := states[0]
	p := &patching{state: states[1], touched: map[string]map[string]bool{}, removed: map[string]bool{}, reserve: reserve}
	if p.state == nil {
		p.state = object{}
	}
	for i := range steps {
		err := p.apply(&steps[i])
		if p.refusal != nil {
			return nil, p.refusal
		}
		if err != nil {
			err.Detail = fmt.Sprintf("/%d: %s", i, err.Detail)
			return nil, err
		}
	}
	deleted, changed := object{}, object{}
	for key, fields := range p.touched {
		was, is := component(before, key), component(p.state, key)
		if is == nil {
			if was != nil {
				deleted[key] = object{"_exists": false}
			}
			continue
		}
		for name := range was {
			if _, ok := is[name]; ok {
				continue
			}
			if !p.removed[key] {
				return nil, noRemoval(name)
			}
			deleted[key] = object{"_exists": false} // all its current fields were touched after the removal
		}
		c := object{}
		for name := range fields {
			if value, ok := is[name]; ok && name != "_exists" {
				c[name] = value
			}
		}
		if was == nil || p.removed[key] { // a page takes this for the whole component
			c["_exists"] = true
		}
		changed[key] = c
	}
	patches := []any{}
	for _, patch := range []object{deleted, changed} {
		if len(patch) > 0 {
			patches = append(patches, patch)
		}
	}
	return encode(nil, patches), nil
}

func noRemoval(field string) *Problem {
	return problem(http.StatusUnprocessableEntity, "this would remove the field %q, which clients would keep; set it to its default (null only for a reference), or remove the whole component, which may then be added again", truncate(field))
}

var tooManyMoves = problem(http.StatusRequestEntityTooLarge, "this moves too many list elements; send it in parts, or replace the lists whole")

func noSuch(what string) *Problem {
	return problem(http.StatusConflict, "there is nothing at %s; GET the document and adjust the patch", truncate(what))
}

// component returns a component, or nil if it is missing or deleted.
func component(state object, key string) object {
	c, _ := state[key].(object)
	if c["_exists"] == false {
		return nil
	}
	return c
}

func (p *patching) apply(s *step) *Problem {
	if s.Op == "remove" {
		return p.remove(s.path, *s.Path)
	}
	var value any
	if s.from == nil {
		var err error
		if value, err = decode(s.Value); err != nil {
			return problem(http.StatusBadRequest, "the value is not JSON")
		}
	} else {
		found, ok := p.get(s.from)
		if !ok {
			return noSuch(*s.From)
		}
		if p.refusal = p.reserve(memoryOf(found)); p.refusal != nil {
			return nil
		}
		if value = p.clone(found); p.copied > maxCopied {
			return problem(http.StatusRequestEntityTooLarge, "this copies too much; send it in parts")
		}
		if s.Op == "move" {
			if slices.Equal(s.from, s.path) {
				return nil
			}
			if err := p.remove(s.from, *s.From); err != nil {
				return err
			}
		}
	}
	if s.Op != "test" {
		return p.set(s, value)
	}
	if c, ok := value.(object); ok && len(s.path) == 1 && c["_exists"] == nil {
		c["_exists"] = true
	}
	if found, ok := p.get(s.path); !ok || !p.equal(found, value) {
		return problem(http.StatusConflict, "the test of %s failed; GET the document and adjust the patch", truncate(*s.Path))
	}
	if p.copied > maxCopied {
		return problem(http.StatusRequestEntityTooLarge, "this compares too much; send it in parts")
	}
	return nil
}

// get returns the value at path.
func (p *patching) get(path []string) (any, bool) {
	var at any = p.state
	for _, name := range path {
		switch container := at.(type) {
		case object:
			value, ok := container[name]
			if !ok {
				return nil, false
			}
			at = value
		case []any:
			i, ok := index(name, len(container)-1)
			if !ok {
				return nil, false
			}
			at = container[i]
		default:
			return nil, false
		}
	}
	return at, true
}

// index parses a list index no greater than last.
func index(name string, last int) (int, bool) {
	i, err := strconv.Atoi(name)
	return i, err == nil && i >= 0 && i <= last && strconv.Itoa(i) == name
}

// touch marks a component and the given fields as written.
func (p *patching) touch(key string, fields ...string) {
	if p.touched[key] == nil {
		p.touched[key] = map[string]bool{}
	}
	for _, name := range fields {
		p.touched[key][name] = true
	}
}

// set stores value at the step's path. It is shared by add and replace.
func (p *patching) set(s *step, value any) *Problem {
	key := s.path[0]
	switch len(s.path) {
	case 1:
		c, ok := value.(object)
		if !ok {
			return problem(http.StatusBadRequest, "a component is an object of fields")
		}
		if exists, said := c["_exists"]; said && exists != true {
			return problem(http.StatusBadRequest, "remove the component to delete it")
		}
		c["_exists"] = true
		p.state[key] = c
		p.touch(key, slices.Collect(maps.Keys(c))...)
		return nil
	case 2:
		field := s.path[1]
		if field == "_exists" && value != true {
			return problem(http.StatusBadRequest, "remove the component to delete it")
		}
		c := component(p.state, key)
		if c == nil {
			c = object{"_exists": true}
			p.state[key] = c
		}
		c[field] = value
		p.touch(key, field)
		return nil
	}
	parent, name := s.path[:len(s.path)-1], s.path[len(s.path)-1]
	container, _ := p.get(parent)
	switch container := container.(type) {
	case object:
		if _, ok := container[name]; !ok && s.Op == "replace" {
			return noSuch(*s.Path)
		}
		container[name] = value
	case []any:
		if s.Op == "replace" {
			i, ok := index(name, len(container)-1)
			if !ok {
				return noSuch(*s.Path)
			}
			container[i] = value
			break
		}
		i, ok := len(container), true
		if name != "-" {
			i, ok = index(name, len(container))
		}
		if !ok {
			return noSuch(*s.Path)
		}
		if p.moved += len(container) - i; p.moved > maxMoved {
			return tooManyMoves
		}
		p.put(parent, slices.Insert(container, i, value))
	default:
		return noSuch(*s.Path)
	}
	p.touch(key, s.path[1])
	return nil
}

// put replaces the list at path, which must exist and be inside a component.
func (p *patching) put(path []string, list []any) {
	parent, _ := p.get(path[:len(path)-1])
	name := path[len(path)-1]
	switch parent := parent.(type) {
	case object:
		parent[name] = list
	case []any:
		i, _ := index(name, len(parent)-1)
		parent[i] = list
	}
}

func (p *patching) remove(path []string, said string) *Problem {
	key, name := path[0], path[len(path)-1]
	if component(p.state, key) == nil {
		return noSuch(said)
	}
	if _, ok := p.get(path); !ok {
		return noSuch(said)
	}
	switch len(path) {
	case 1:
		if strings.HasPrefix(key, singleton) {
			return problem(http.StatusUnprocessableEntity, "a singleton cannot be removed, because open pages would keep it; replace its fields instead")
		}
		p.state[key] = object{"_exists": false}
		p.touch(key)
		p.removed[key] = true
		return nil
	case 2:
		return noRemoval(name)
	}
	parent := path[:len(path)-1]
	container, _ := p.get(parent)
	switch container := container.(type) {
	case object:
		delete(container, name)
	case []any:
		i, _ := index(name, len(container)-1)
		if p.moved += len(container) - i; p.moved > maxMoved {
			return tooManyMoves
		}
		p.put(parent, slices.Delete(container, i, i+1))
	}
	p.touch(key, path[1])
	return nil
}

// memoryOf estimates what a copy of a value takes, with its text in the result.
func memoryOf(value any) int {
	n := cost.PerValue
	switch value := value.(type) {
	case object:
		n += cost.PerObject
		for name, v := range value {
			n += cost.PerName + 3*len(name) + memoryOf(v)
		}
	case []any:
		for _, v := range value {
			n += memoryOf(v)
		}
	case jsontext.Value:
		n += 3 * len(value)
	}
	return n
}

// clone copies a value, and counts what it costs.
func (p *patching) clone(value any) any {
	p.copied += 16
	if p.copied > maxCopied {
		return nil
	}
	switch value := value.(type) {
	case object:
		c := make(object, len(value))
		for name, v := range value {
			p.copied += len(name)
			c[name] = p.clone(v)
		}
		return c
	case []any:
		c := make([]any, len(value))
		for i, v := range value {
			c[i] = p.clone(v)
		}
		return c
	case jsontext.Value:
		p.copied += len(value)
	}
	return value
}
