package main

import (
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/term"
)

// progress shows a status line on a terminal once a command has run for over a second.
type progress struct {
	w     io.Writer // nil if not a terminal
	began time.Time
	shown time.Time
}

func newProgress(w io.Writer) *progress {
	if !isTerminal(w) {
		w = nil
	}
	return &progress{w: unescaped(w), began: time.Now()}
}

const (
	progressAfter = time.Second
	progressEvery = 100 * time.Millisecond
	clearLine     = "\r\x1b[K"
)

// say replaces the status line, unless it is too soon for an update.
func (p *progress) say(format string, args ...any) {
	now := time.Now()
	if p.w == nil || now.Sub(p.began) < progressAfter || now.Sub(p.shown) < progressEvery {
		return
	}
	p.shown = now
	fmt.Fprint(p.w, clearLine, escape(fmt.Sprintf(format, args...), false))
}

// clear removes the line, so that something else can be written.
func (p *progress) clear() {
	if !p.shown.IsZero() {
		fmt.Fprint(p.w, clearLine)
		p.shown = time.Time{}
	}
}

// isTerminal reports whether w is a terminal.
func isTerminal(w io.Writer) bool {
	file, ok := unescaped(w).(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}
