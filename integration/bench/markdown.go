package main

import (
	"fmt"
	"io"
	"os"
	"strings"
)

func writeRow(w io.Writer, cells ...string) { fmt.Fprintf(w, "| %s |\n", strings.Join(cells, " | ")) }

func printRow(cells ...string) { writeRow(os.Stdout, cells...) }

// writeNotes ends a table with a list of its caveats.
func writeNotes(w io.Writer, notes []string) {
	for _, note := range notes {
		fmt.Fprintf(w, "\n- %s", note)
	}
	fmt.Fprintln(w)
}
