package settings

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Help describes the settings for a terminal, in the table's order. inFile says
// that the command reads a file of settings.
func (t Table) Help(inFile bool) string {
	var b strings.Builder
	for _, g := range t.WithConfig(inFile) {
		if g.Heading != "" {
			b.WriteString("\n" + g.Heading + ":\n")
		}
		for _, s := range g.Settings {
			b.WriteString(s.help())
		}
	}
	return b.String()
}

// Only returns the part of the table that has the named settings.
func (t Table) Only(names []string) (part Table) {
	for _, g := range t {
		g.Settings = slices.DeleteFunc(slices.Clone(g.Settings), func(s *Setting) bool { return !slices.Contains(names, s.Name) })
		if len(g.Settings) > 0 {
			part = append(part, g)
		}
	}
	return part
}

func (s *Setting) help() string {
	head := "--" + s.Name
	if s.Kind.metavar != "" {
		head += " " + s.Kind.metavar
	}
	var notes []string
	if !s.FlagOnly {
		notes = append(notes, s.Env())
	}
	if s.Default != "" {
		notes = append(notes, "default "+s.Default)
	}
	text := s.Usage
	if len(notes) > 0 {
		text += " [" + strings.Join(notes, ", ") + "]"
	}
	return "  " + head + "\n" + Wrap(text, "      ", 84) + "\n"
}

// Wrap breaks text between words so that indented lines have at most width
// characters.
func Wrap(text, indent string, width int) string {
	var b strings.Builder
	room := 0
	for i, word := range strings.Fields(text) {
		n := len([]rune(word))
		switch {
		case i == 0:
			b.WriteString(indent)
			room = width - len(indent)
		case room < n+1:
			b.WriteString("\n" + indent)
			room = width - len(indent)
		default:
			b.WriteByte(' ')
			room--
		}
		b.WriteString(word)
		room -= n
	}
	return b.String()
}

// Reference writes the table as Markdown.
func (t Table) Reference(w io.Writer) error {
	var b strings.Builder
	for _, g := range t {
		fmt.Fprintf(&b, "\n## %s\n\n| setting | variable | value | default | |\n|---|---|---|---|---|\n", g.Heading)
		for _, s := range g.Settings {
			value := s.Kind.metavar
			if s.Kind.isSwitch {
				value = "true|false"
			}
			usage := s.Usage
			if effect := s.Only.String(); effect != "" {
				usage += " (" + effect + ")"
			}
			fmt.Fprintf(&b, "| `%s` | `%s` | %s | %s | %s |\n", s.Name, s.Env(), cell(value), code(s.Default), cell(usage))
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

func code(text string) string {
	if text == "" {
		return ""
	}
	return "`" + text + "`"
}

// cell escapes text for a Markdown table cell.
func cell(text string) string {
	return strings.NewReplacer("|", "\\|", "<", "&lt;").Replace(text)
}

// String describes, for the documentation, when a setting applies.
func (m Mode) String() string {
	return [...]string{
		Always: "", OneNode: "one node only", InCluster: "in a cluster only", ByJWT: "with a JWT only", ByWebhook: "with a webhook only",
		WithArchive: "with an archive only", InClusterWithArchive: "in a cluster with an archive only", InClusterOrWithArchive: "in a cluster or with an archive only",
	}[m]
}

// WriteYAML writes the settings in effect, with their sources, as a file that can be read back.
// Secrets are written as ***. The settings must have been read without errors.
func (o *Server) WriteYAML(w io.Writer, t Table) error {
	root := &yaml.Node{Kind: yaml.MappingNode}
	var unset []string
	for _, g := range t {
		first := true
		for _, s := range g.Settings {
			switch {
			case !o.hasEffect(s, t):
				continue
			case s.text == "" && !s.CanEmpty:
				unset = append(unset, s.Name)
				continue
			}
			key := &yaml.Node{Kind: yaml.ScalarNode, Value: s.Name}
			if first {
				key.HeadComment = g.Heading
				if first = false; len(root.Content) > 0 {
					key.HeadComment = "\n" + g.Heading
				}
			}
			value := s.yaml()
			value.LineComment = "default"
			if s.from != "" {
				value.LineComment = "from " + s.from
			}
			root.Content = append(root.Content, key, value)
		}
	}
	encoder := yaml.NewEncoder(w)
	if err := encoder.Encode(root); err != nil {
		return err
	}
	if err := encoder.Close(); err != nil {
		return err
	}
	if len(unset) == 0 {
		return nil
	}
	_, err := fmt.Fprintf(w, "\n# not set: %s\n", strings.Join(unset, ", "))
	return err
}

// Value is a setting's current value and its source.
type Value struct{ Value, Source string }

// Values returns the settings in effect, by name. Secrets that are set appear as ***.
func (o *Server) Values(t Table) map[string]Value {
	values := map[string]Value{}
	for _, s := range t.All() {
		if !o.hasEffect(s, t) {
			continue
		}
		v := Value{s.text, cmp.Or(s.from, "default")}
		if s.Secret && s.text != "" {
			v.Value = hidden
		}
		values[s.Name] = v
	}
	return values
}

const hidden = "***"

func (s *Setting) yaml() *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: s.text}
	switch {
	case s.Secret:
		n.Value, n.Style = hidden, yaml.DoubleQuotedStyle
	case s.Kind.plain:
		n.Tag, n.Value = "", trimValue(s.text)
	}
	return n
}

// hasEffect reports whether s applies, given the other settings.
func (o *Server) hasEffect(s *Setting, t Table) bool {
	switch s.Only {
	case OneNode:
		return !o.Shared()
	case InCluster:
		return o.Shared()
	case WithArchive:
		return o.Archived()
	case InClusterWithArchive:
		return o.Shared() && o.Archived()
	case InClusterOrWithArchive:
		return o.Shared() || o.Archived()
	case ByJWT, ByWebhook:
		return !o.Dev && s.Only == t.chosenMode()
	}
	return true
}
