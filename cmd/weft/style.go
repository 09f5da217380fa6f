package main

import "io"

// style colours output, but only on a terminal and never if NO_COLOR is set (https://no-color.org).
type style bool

func (p *program) style(w io.Writer) style {
	return style(p.env["NO_COLOR"] == "" && p.env["TERM"] != "dumb" && isTerminal(w))
}

const (
	red    = "31"
	green  = "32"
	yellow = "33"
	bold   = "1"
)

func (s style) in(color, text string) string {
	if !s || color == "" {
		return text
	}
	return "\x1b[" + color + "m" + text + "\x1b[0m"
}
