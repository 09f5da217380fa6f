package commands

import (
	"context"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/clipperhouse/displaywidth"
	"golang.org/x/term"

	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/internal/assembly"
	"github.com/weftsync/weft/internal/flow"
)

// printable quotes a name if it is empty or has characters that cannot be seen, so that it can be
// told from other names and stays on its line.
func printable(text string) string {
	if text == "" || strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) || r == unicode.ReplacementChar }) {
		return strconv.Quote(text)
	}
	return text
}

// style colours output, but only on a terminal and never if NO_COLOR is set (https://no-color.org).
type style bool

func (p program) style(w io.Writer) style {
	return style(p.Env["NO_COLOR"] == "" && p.Env["TERM"] != "dumb" && isTerminal(w))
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
			width[i] = max(width[i], displaywidth.String(cli.Escape(c.text, false)))
		}
	}
	var all strings.Builder
	for _, row := range rows {
		var b strings.Builder
		for i, c := range row {
			c.text = cli.Escape(c.text, false)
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
	_, err := io.WriteString(cli.Unescaped(w), all.String())
	return err
}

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
	return &progress{w: cli.Unescaped(w), began: time.Now()}
}

const (
	progressDelay    = time.Second
	progressInterval = 100 * time.Millisecond
	clearLine        = "\r\x1b[K"
)

// update replaces the status line, unless it is too soon for an update.
func (p *progress) update(format string, args ...any) {
	now := time.Now()
	if p.w == nil || now.Sub(p.began) < progressDelay || now.Sub(p.shown) < progressInterval {
		return
	}
	p.shown = now
	fmt.Fprint(p.w, clearLine, cli.Escape(fmt.Sprintf(format, args...), false))
}

// wait shows what the command is waiting for, and for how long, until stop is called. Nothing else may use p meanwhile.
func (p *progress) wait(what string) (stop func()) {
	stopShowing := assembly.Background(func(ctx context.Context) {
		for flow.Sleep(ctx, progressInterval, nil) {
			p.update("%s: %d s", what, time.Since(p.began)/time.Second)
		}
	})
	return func() {
		stopShowing()
		p.clear()
	}
}

// clear removes the line, so that something else can be written.
func (p *progress) clear() {
	if !p.shown.IsZero() {
		fmt.Fprint(p.w, clearLine)
		p.shown = time.Time{}
	}
}

// noteWait says why a command waits, in place of any status line.
func noteWait(stderr io.Writer, why string) {
	if isTerminal(stderr) {
		fmt.Fprint(cli.Unescaped(stderr), clearLine)
	}
	fmt.Fprintf(stderr, "weft: still trying: %s\n", why)
}

// isTerminal reports whether w is a terminal.
func isTerminal(w io.Writer) bool {
	file, ok := cli.Unescaped(w).(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}
