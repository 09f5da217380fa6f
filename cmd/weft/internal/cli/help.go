package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weftsync/weft/cmd/weft/internal/settings"
)

// The values of [Command.Task] that several packages use.
const (
	TaskServe = "Run a server"
	TaskAbout = "About this program"
)

const overviewExamples = `
Examples:
  $ weft serve --dev                   # a server for trying things on this machine
  $ weft rooms                         # the rooms of the server on this machine
  $ weft token --room sketch --write   # a token, signed with WEFT_AUTH_JWT_SECRET
  $ weft restore sketch --at '1h ago'  # on a server with an archive
  $ weft export --dir backup           # all rooms, as files
`

// helpFor answers `weft help WORDS`.
func (t *tree) helpFor(words []string) error {
	n, rest, err := t.root.Find(words)
	switch {
	case err != nil:
		return err
	case namesCommand(n, rest):
		return t.unknown(n, rest[0])
	case n.Name() == "help":
		n = t.root
	}
	return t.help(n)
}

// help describes the command n, and lists the commands below it.
func (t *tree) help(n *cobra.Command) error {
	var b strings.Builder
	var below []Command
	for _, c := range t.commands {
		if name := "weft " + c.Name; name == n.CommandPath() {
			b.WriteString(c.help())
		} else if strings.HasPrefix(name, n.CommandPath()+" ") {
			below = append(below, c)
		}
	}
	if n == t.root {
		b.WriteString("weft - a server for multiplayer canvases\n")
	}
	const indent = "                         "
	for i, c := range below {
		if i == 0 || c.Task != below[i-1].Task {
			fmt.Fprintf(&b, "\n%s:\n", c.Task)
		}
		fmt.Fprintf(&b, "  weft %-16s  %s\n", c.Name, strings.TrimPrefix(settings.Wrap(c.Usage, indent, 100), indent))
	}
	if n == t.root {
		b.WriteString(overviewExamples)
	}
	if len(below) > 0 {
		b.WriteString("\nweft COMMAND --help shows a command's examples, flags and settings.\n")
	}
	_, err := io.WriteString(t.Stdout, strings.TrimPrefix(b.String(), "\n"))
	return err
}

func (c Command) help() string {
	text := strings.TrimSpace("weft "+c.Name+" "+c.Args) + " - " + c.Usage + "\n"
	if len(c.Examples) > 0 {
		text += "\nExamples:\n  $ " + strings.Join(c.Examples, "\n  $ ") + "\n"
	}
	if c.Common != nil {
		return text + c.Table.Only(c.Common).Help(c.InFile != nil) + "\nThese are the common settings. `weft config reference` lists all of them.\n"
	}
	flags := c.Table.Help(c.InFile != nil)
	if strings.HasPrefix(flags, " ") { // the first have no heading of their own
		text += "\nFlags:\n"
	}
	return text + flags
}
