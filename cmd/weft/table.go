package main

import (
	"io"
	"strings"

	"github.com/clipperhouse/displaywidth"
)

// padded appends spaces to text until it fills width columns of a terminal.
func padded(text string, width int) string {
	return text + strings.Repeat(" ", max(0, width-displaywidth.String(text)))
}

// cell is a table cell.
type cell struct {
	text, color string
	right       bool // right-aligned, for numbers
}

// table writes rows in aligned columns, with an optional header. Each row stays on one line.
func (s style) table(w io.Writer, head []string, rows [][]cell) error {
	if head != nil {
		first := make([]cell, len(head))
		for i, name := range head {
			first[i] = cell{text: name, color: bold, right: len(rows) > 0 && rows[0][i].right}
		}
		rows = append([][]cell{first}, rows...)
	}
	var width []int
	for _, row := range rows {
		for i, c := range row {
			if i == len(width) {
				width = append(width, 0)
			}
			width[i] = max(width[i], displaywidth.String(escape(c.text, false)))
		}
	}
	var all strings.Builder
	for _, row := range rows {
		var b strings.Builder
		for i, c := range row {
			c.text = escape(c.text, false)
			gap := strings.Repeat(" ", width[i]-displaywidth.String(c.text))
			switch text := s.in(c.color, c.text); {
			case c.right:
				b.WriteString(gap + text)
			case i == len(row)-1:
				b.WriteString(text)
			default:
				b.WriteString(text + gap)
			}
			if i < len(row)-1 {
				b.WriteString("  ")
			}
		}
		all.WriteString(strings.TrimRight(b.String(), " ") + "\n")
	}
	_, err := io.WriteString(unescaped(w), all.String())
	return err
}
