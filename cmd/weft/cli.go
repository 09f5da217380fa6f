package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/weftsync/weft/cmd/weft/internal/settings"
)

// Exit statuses. The program can also exit with 128 plus a signal number; see untilSignal.
const (
	exitOK      = 0
	exitFailed  = 1
	exitSetting = 2 // invalid settings; retrying will not help
)

// errReported marks an error that the user has already seen. errWrongReported does the same for
// invalid settings.
var (
	errReported      = errors.New("reported")
	errWrongReported = fmt.Errorf("%w: %w", errReported, settings.ErrWrong)
)

// exitStatus is an error that exits with a specific status and prints nothing more.
type exitStatus int

func (exitStatus) Error() string        { return errReported.Error() }
func (exitStatus) Is(target error) bool { return target == errReported }

// program is one run of weft.
type program struct {
	env            map[string]string
	stdout, stderr io.Writer
}

// command is a weft subcommand.
type command struct {
	name, usage string
	args        string         // positional arguments, for the help text
	table       settings.Table // the command's settings
	inFile      settings.Table // settings allowed in a config file; nil if it reads no file
	logs        bool           // it puts the warnings about its settings in its log
	run         func(context.Context, settings.Sources) error
}

// run runs the program and returns the exit status. args starts with the program name, and environ
// has the form of [os.Environ]. It returns soon after ctx ends; by then `serve` has closed its
// sockets and saved its rooms.
func run(ctx context.Context, args, environ []string, stdout, stderr io.Writer) int {
	p := &program{env: settings.Environment(environ), stdout: textWriter{stdout}, stderr: textWriter{stderr}}
	err := p.dispatch(ctx, args[1:], slices.Concat(
		[]command{p.serve(), p.configCheck(), p.configPrint(), p.configReference()},
		p.overAPI(),
		[]command{p.token(), p.keysNew(), p.canary(), p.doctor(), p.undoRenames(), p.load(), p.version()},
	))
	if err != nil && !errors.Is(err, errReported) {
		fmt.Fprintf(p.stderr, "weft: %s\n", strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	status, own := errors.AsType[exitStatus](err)
	switch {
	case err == nil:
		return exitOK
	case own:
		return int(status)
	case errors.Is(err, settings.ErrWrong):
		return exitSetting
	}
	return exitFailed
}

func (p *program) dispatch(ctx context.Context, args []string, commands []command) error {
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
		words := strings.Fields(c.name)
		other := c.name == "config" && len(args) > 1 && !strings.HasPrefix(args[1], "-") // other commands also start with "config"
		if other || len(args) < len(words) || strings.Join(args[:len(words)], " ") != c.name {
			names = append(names, c.name)
			continue
		}
		if help {
			return c.help(p.stdout)
		}
		err := c.run(ctx, settings.Sources{Command: "weft " + c.name, Args: args[len(words):], Env: p.env, InFile: c.inFile})
		if errors.Is(err, settings.ErrHelp) {
			return c.help(p.stdout)
		}
		if !c.logs {
			for _, text := range c.table.Warnings() {
				fmt.Fprintf(p.stderr, "weft: warning: %s\n", text)
			}
		}
		return err
	}
	called := args[0]
	if slices.ContainsFunc(commands, func(c command) bool { return strings.HasPrefix(c.name, called+" ") }) { // a two-word command
		if len(args) == 1 && help || len(args) > 1 && (args[1] == "--help" || args[1] == "-h") {
			return p.help(commands)
		}
		called = strings.Join(args[:min(2, len(args))], " ")
	}
	called = settings.Truncate(called, 100)
	return settings.Misused("there is no command %q%s: see weft --help", called, settings.Suggest("", called, names))
}

func (p *program) help(commands []command) error {
	fmt.Fprint(p.stdout, "weft - a server for multiplayer canvases\n\n")
	for _, c := range commands {
		fmt.Fprintf(p.stdout, "  weft %-18s%s\n", c.name, c.usage)
	}
	_, err := fmt.Fprint(p.stdout, "\nweft COMMAND --help lists its flags and settings.\n")
	return err
}

func (c command) help(w io.Writer) error {
	head := "weft " + c.name
	if c.args != "" {
		head += " " + c.args
	}
	_, err := fmt.Fprintf(w, "%s - %s\n\n%s", head, c.usage, c.table.Help(c.inFile != nil))
	return err
}

// flagsOnly reads the settings of a command that takes no arguments.
func flagsOnly(t settings.Table, from settings.Sources) error {
	rest, problems := t.Read(from)
	if len(rest) > 0 {
		problems = append(problems, settings.NoArguments(from.Command))
	}
	return first(problems)
}

// first returns the first problem, the only one that is reported.
func first(problems []error) error {
	if len(problems) == 0 {
		return nil
	}
	return problems[0]
}

// inServerFile returns the settings allowed in a config file. A file written for the server also
// works for the other commands.
func inServerFile() settings.Table { return new(settings.Server).Table() }
