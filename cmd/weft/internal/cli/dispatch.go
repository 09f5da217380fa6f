package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/internal/text/shorttext"
)

// tree is the commands as cobra knows them. Cobra finds the command and completes command lines. It
// leaves the flags of a run to package settings, which also reads variables and files, and whose
// errors never repeat a secret.
type tree struct {
	*Program
	commands   []Command
	root       *cobra.Command
	completing bool // a shell asks for completions, so cobra must parse the flags
}

func (p *Program) dispatch(ctx context.Context, args []string, commands []Command) error {
	if len(args) == 0 {
		return settings.UsageError("no command given: see weft --help")
	}
	args = slices.Clone(args)
	switch args[0] {
	case "--help", "-help", "-h":
		args[0] = "help"
	case "--version", "-version", "-v", "-V":
		args[0] = "version"
	}
	if strings.HasPrefix(args[0], "-") {
		return settings.UsageError("the command comes first, and its flags after it: see weft --help")
	}
	t := &tree{Program: p, completing: args[0] == cobra.ShellCompRequestCmd || args[0] == cobra.ShellCompNoDescRequestCmd}
	t.commands = append(slices.Clone(commands), t.completion())
	t.build()
	t.root.SetArgs(args)
	return t.root.ExecuteContext(ctx)
}

func (t *tree) build() {
	t.root = t.groupCommand("weft")
	t.root.SilenceErrors, t.root.SilenceUsage = true, true
	t.root.CompletionOptions.DisableDefaultCmd = true
	t.root.Flags().Bool("version", false, "print the version and the commit")
	t.root.SetOut(t.Stdout)
	t.root.SetErr(io.Discard) // only notes for debugging a completion go there
	t.root.SetHelpCommand(&cobra.Command{
		Use: "help", Aliases: []string{"h"}, Short: "describe a command", DisableFlagParsing: true,
		RunE:              func(_ *cobra.Command, args []string) error { return t.helpFor(args) },
		ValidArgsFunction: t.completeTopic,
	})
	for _, c := range t.commands {
		node := t.root
		for word := range strings.FieldsSeq(c.Name) {
			at := slices.IndexFunc(node.Commands(), func(n *cobra.Command) bool { return n.Name() == word })
			if at >= 0 {
				node = node.Commands()[at]
				continue
			}
			child := t.groupCommand(word)
			child.Short = c.Task
			node.AddCommand(child)
			node = child
		}
		node.Short = c.Usage
		node.RunE = func(n *cobra.Command, args []string) error { return t.run(n, c, args) }
		c.describeFlags(node, t.completing)
	}
}

// groupCommand returns a node that only leads to other commands, as "archive" does.
func (t *tree) groupCommand(word string) *cobra.Command {
	n := &cobra.Command{Use: word, Args: cobra.ArbitraryArgs, DisableFlagParsing: !t.completing}
	n.Flags().BoolP("help", "h", false, "describe the command")
	n.RunE = func(n *cobra.Command, args []string) error {
		switch {
		case namesCommand(n, args):
			return t.unknown(n, args[0])
		case slices.Contains(args, "--help") || slices.Contains(args, "-h"):
			return t.help(n)
		}
		var words []string
		for _, child := range n.Commands() {
			words = append(words, child.Name())
		}
		return settings.UsageError("%s needs one of %s: see %[1]s --help", n.CommandPath(), strings.Join(words, ", "))
	}
	return n
}

func (t *tree) run(n *cobra.Command, c Command, args []string) error {
	if namesCommand(n, args) {
		return t.unknown(n, args[0])
	}
	err := c.Run(n.Context(), settings.Sources{Command: n.CommandPath(), Args: args, Env: t.Env, InFile: c.InFile, Locate: c.Locate})
	if errors.Is(err, settings.ErrHelp) {
		return t.help(n)
	}
	if !c.Logs {
		for _, text := range c.Table.Warnings() {
			fmt.Fprintf(t.Stderr, "weft: warning: %s\n", text)
		}
	}
	return err
}

// namesCommand reports whether the first argument should be the name of a subcommand of n.
func namesCommand(n *cobra.Command, args []string) bool {
	return n.HasSubCommands() && len(args) > 0 && !strings.HasPrefix(args[0], "-")
}

// unknown is the error for a word that names no command below n.
func (t *tree) unknown(n *cobra.Command, word string) error {
	var names []string
	for _, c := range t.commands {
		names = append(names, c.Name)
	}
	called := shorttext.Truncate(strings.TrimPrefix(n.CommandPath()+" "+word, "weft "), 100)
	if called == "mcp" || called == "schema" {
		return settings.UsageError("%[1]q needs Node, so it is a command of the npm package: run npx @weftsync/weft %[1]s in a folder where that is installed", called)
	}
	return settings.UsageError("there is no command %q%s: see weft --help", called, shorttext.Suggest("", called, names))
}
