package rules

import (
	"fmt"
	"maps"
	"slices"
)

// Extend adds an application's component to the schema. If the preset has a component of that name, all its
// guards stay: a generated schema repeats the editor's components, and knows nothing of the guards. A
// definition that contradicts a guard is overruled with a warning, since release 0.4 started with such schemas.
func (c *Config) Extend(name string, app Component) {
	preset, repeats := c.Schema[name]
	if !repeats {
		c.Schema[name] = app
		return
	}
	changesSync := app.Sync != "" && app.Sync != preset.Sync
	if changesSync || app.Singleton != preset.Singleton {
		c.warn("the schema cannot move the preset's component %s, which keeps sync: %s and singleton: %t; give your component another name",
			name, preset.Sync, preset.Singleton)
	}
	app.Sync = preset.Sync
	app.Singleton = preset.Singleton
	app.Fields = maps.Clone(app.Fields)
	for _, field := range slices.Sorted(maps.Keys(preset.Fields)) {
		presetDef := preset.Fields[field]
		if points := app.Fields["points"]; presetDef.Highest != 0 && points.Type == "buffer" { // the application has made space for more points
			presetDef.Highest = max(presetDef.Highest, float64(points.Size/2))
		}
		f := Field{name, field}
		limitsValues := presetDef.Highest != 0 || presetDef.Within != nil || presetDef.Rank
		def, given := app.Fields[field]
		switch {
		case !given:
			def = presetDef
		case limitsValues || c.guards(f):
			def = c.guarded(f, def, presetDef)
		}
		def.Preset = &presetDef
		app.Fields[field] = def
	}
	c.Schema[name] = app
}

// guarded returns as much of an application's definition as agrees with the preset's guard of the field.
func (c *Config) guarded(f Field, app, preset Def) Def {
	if !sameShape(&app, &preset) {
		c.warn("the schema cannot change the type of %s.%s, which the preset guards: it must still be %s; give your field another name",
			f.Component, f.Name, preset.expectation())
		return preset
	}
	app = app.Bounded(preset.Within)
	if len(app.Default) == 0 && !c.admits(f, &app, app.fallback()) {
		app.Default = preset.Default
	}
	app.Highest = preset.Highest
	app.Rank = preset.Rank
	if len(app.Default) > 0 && !c.admits(f, &app, app.Default) {
		c.warn("the schema's default for %s.%s breaks the preset's guard: it is never stored, but pages show it where the field is missing; change the default in the app",
			f.Component, f.Name)
		app.Default = preset.Default
	}
	return app
}

// sameShape reports whether two definitions, which may be nil, differ only in limits and defaults.
func sameShape(a, b *Def) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Type == b.Type && a.Length == b.Length && sameShape(a.ElementDef, b.ElementDef)
}

// admits reports whether a field's default, which repairs store, would pass as a value.
func (c *Config) admits(f Field, d *Def, value []byte) bool {
	switch {
	case d.checkValue(value, d.maxLen()) != "":
		return false
	case slices.Contains(c.HTML, f):
		text := string(textOf(value))
		return c.CleanHTML(text) == text
	}
	return !slices.Contains(c.URLs, f) || isSafeURL(string(textOf(value)))
}

// guards reports whether a rule beyond the schema depends on the type of a field.
func (c *Config) guards(f Field) bool {
	for _, tree := range c.Trees {
		if f == tree.Field || f == (Field{tree.Component, tree.Position}) {
			return true
		}
	}
	for _, lock := range c.Locks {
		isCovering := lock.Covers != nil && f == lock.Covers.Field
		if f == lock.Field || isCovering {
			return true
		}
	}
	isLink := slices.ContainsFunc(c.Follows, func(link FieldRef) bool { return f == link.Field })
	return isLink || slices.Contains(c.HTML, f) || slices.Contains(c.URLs, f)
}

func (c *Config) warn(format string, args ...any) {
	c.Warnings = append(c.Warnings, fmt.Sprintf(format, args...))
}
