// Package cli is what all of weft's commands share: dispatch, help and completion, exit statuses, signals,
// output that is safe for a terminal, and the version of the build.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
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
	Stdout, Stderr io.Writer // they escape terminal control characters; see [Unescaped]
	Build          Build
}

// NewProgram returns a program with an environment in the form of [os.Environ].
func NewProgram(b Build, environ []string, stdout, stderr io.Writer) *Program {
	return &Program{Env: settings.Environment(environ), Stdout: &textWriter{to: stdout}, Stderr: &textWriter{to: stderr}, Build: b}
}

// Command is a weft subcommand.
type Command struct {
	Name, Usage string
	Args        string                                        // positional arguments, for the help text
	Task        string                                        // the heading under which the help lists it
	Examples    []string                                      // whole command lines, for the help
	Table       settings.Table                                // the command's settings
	Common      []string                                      // if set, the only settings that the help shows
	InFile      settings.Table                                // settings allowed in a config file; nil if it reads no file
	Locate      func(settings.Addresses)                      // if set, learns where the server of that file listens
	Logs        bool                                          // it logs the warnings about its settings itself
	Run         func(context.Context, settings.Sources) error // returns soon after the context ends
}

// Run runs the command that args name, reports its error in one line and returns the exit status.
func (p *Program) Run(ctx context.Context, args []string, commands []Command) int {
	err := p.dispatch(ctx, args, commands)
	if err != nil && !errors.Is(err, ErrReported) {
		text := strings.ReplaceAll(err.Error(), "\n", "; ")
		if ctx.Err() != nil {
			text = strings.ReplaceAll(text, context.Canceled.Error(), "interrupted")
		}
		fmt.Fprintf(p.Stderr, "weft: %s\n", text)
	}
	status, own := errors.AsType[ExitStatus](err)
	switch {
	case err == nil:
		return ExitOK
	case own:
		return int(status)
	case errors.Is(err, settings.ErrInvalid):
		return ExitSetting
	}
	return ExitFailed
}
