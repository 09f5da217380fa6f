package main

import (
	"io"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// printable makes text safe for a terminal by quoting it if it is empty or has unprintable
// characters.
func printable(text string) string {
	if text == "" || strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) || r == unicode.ReplacementChar }) {
		return strconv.Quote(text)
	}
	return text
}

// cell is a table cell.
type cell struct {
	text, color string
	right       bool // right-aligned, for numbers
}

// table writes rows in aligned columns, with an optional header.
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
			width[i] = max(width[i], utf8.RuneCountInString(c.text))
		}
	}
	var all strings.Builder
	for _, row := range rows {
		var b strings.Builder
		for i, c := range row {
			gap := strings.Repeat(" ", width[i]-utf8.RuneCountInString(c.text))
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
	_, err := io.WriteString(w, all.String())
	return err
}
