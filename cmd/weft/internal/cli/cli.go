// Package cli is what all of weft's commands share: dispatch and help, exit statuses, signals, output
// that is safe for a terminal, and the version of the build.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/weftsync/weft/cmd/weft/internal/settings"
)

// Exit statuses. The program can also exit with 128 plus a signal number; see UntilSignal.
const (
	ExitOK      = 0
	ExitFailed  = 1
	ExitSetting = 2 // invalid settings; retrying will not help
)

// ErrReported marks an error that the user has already seen.
var ErrReported = errors.New("reported")

// ExitStatus is an error that exits with a specific status and prints nothing more.
type ExitStatus int

func (ExitStatus) Error() string { return ErrReported.Error() }

// Is makes every ExitStatus an [ErrReported].
func (ExitStatus) Is(target error) bool { return target == ErrReported }

// Program is one run of weft.
type Program struct {
	Env            map[string]string
	Stdout, Stderr io.Writer // they escape what a terminal would obey; see [Unescaped]
	Build          Build
}

// NewProgram returns a program with an environment in the form of [os.Environ].
func NewProgram(b Build, environ []string, stdout, stderr io.Writer) *Program {
	return &Program{Env: settings.Environment(environ), Stdout: textWriter{stdout}, Stderr: textWriter{stderr}, Build: b}
}

// Command is a weft subcommand.
type Command struct {
	Name, Usage string
	Args        string                                        // positional arguments, for the help text
	Table       settings.Table                                // the command's settings
	InFile      settings.Table                                // settings allowed in a config file; nil if it reads no file
	Logs        bool                                          // it puts the warnings about its settings in its log
	Run         func(context.Context, settings.Sources) error // returns soon after the context ends
}

// Run runs the command that args name, reports its error in one line and returns the exit status.
func (p *Program) Run(ctx context.Context, args []string, commands []Command) int {
	err := p.dispatch(ctx, args, commands)
	if err != nil && !errors.Is(err, ErrReported) {
		fmt.Fprintf(p.Stderr, "weft: %s\n", strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	status, own := errors.AsType[ExitStatus](err)
	switch {
	case err == nil:
		return ExitOK
	case own:
		return int(status)
	case errors.Is(err, settings.ErrWrong):
		return ExitSetting
	}
	return ExitFailed
}

func (p *Program) dispatch(ctx context.Context, args []string, commands []Command) error {
	if len(args) == 0 {
		return settings.Misused("no command given: see weft --help")
	}
	help := false
	switch args[0] {
	case "help", "h", "--help", "-h":
		if help, args = true, args[1:]; len(args) == 0 {
			return p.help(commands)
		}
	}
	var names []string
	for _, c := range commands {
		words := strings.Fields(c.Name)
		other := c.Name == "config" && len(args) > 1 && !strings.HasPrefix(args[1], "-") // other commands also start with "config"
		if other || len(args) < len(words) || strings.Join(args[:len(words)], " ") != c.Name {
			names = append(names, c.Name)
			continue
		}
		if help {
			return c.help(p.Stdout)
		}
		err := c.Run(ctx, settings.Sources{Command: "weft " + c.Name, Args: args[len(words):], Env: p.Env, InFile: c.InFile})
		if errors.Is(err, settings.ErrHelp) {
			return c.help(p.Stdout)
		}
		if !c.Logs {
			for _, text := range c.Table.Warnings() {
				fmt.Fprintf(p.Stderr, "weft: warning: %s\n", text)
			}
		}
		return err
	}
	called := args[0]
	if slices.ContainsFunc(commands, func(c Command) bool { return strings.HasPrefix(c.Name, called+" ") }) { // a two-word command
		if len(args) == 1 && help || len(args) > 1 && (args[1] == "--help" || args[1] == "-h") {
			return p.help(commands)
		}
		called = strings.Join(args[:min(2, len(args))], " ")
	}
	called = settings.Truncate(called, 100)
	return settings.Misused("there is no command %q%s: see weft --help", called, settings.Suggest("", called, names))
}

func (p *Program) help(commands []Command) error {
	fmt.Fprint(p.Stdout, "weft - a server for multiplayer canvases\n\n")
	for _, c := range commands {
		fmt.Fprintf(p.Stdout, "  weft %-18s%s\n", c.Name, c.Usage)
	}
	_, err := fmt.Fprint(p.Stdout, "\nweft COMMAND --help lists its flags and settings.\n")
	return err
}

func (c Command) help(w io.Writer) error {
	head := "weft " + c.Name
	if c.Args != "" {
		head += " " + c.Args
	}
	_, err := fmt.Fprintf(w, "%s - %s\n\n%s", head, c.Usage, c.Table.Help(c.InFile != nil))
	return err
}
