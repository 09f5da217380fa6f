// Package commands has every command of weft except serve: its flags and its output. Those in
// rooms.go, history.go, nodes.go and webhooks.go call a running server through remote.go. Those in
// transfer.go also work on a server's storage, through location.go. Those in archive.go look after the archive.
package commands

import (
	"cmp"
	"context"
	"fmt"

	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
)

// program gives the commands their environment and output.
type program struct{ *cli.Program }

// All returns the commands in the order of the help text.
func All(in *cli.Program) []cli.Command {
	p := program{in}
	return []cli.Command{
		p.configCheck(), p.configPrint(), p.configReference(),
		p.rooms(), p.room(), p.sessions(), p.kick(), p.patch(), p.delete(), p.history(), p.versions(), p.restore(), p.revert(),
		p.export(), p.imports(), p.nodes(),
		p.setNodeState("drain", "make a node hand over its rooms and close its sockets; the process keeps running"),
		p.setNodeState("cordon", "stop a node from taking new work; it keeps what it has"),
		p.setNodeState("uncordon", "return a node to service"),
		p.events(), p.trace(), p.running(),
		p.archiveInit(), p.archiveVerify(), p.archiveCopy(), p.archiveWarm(),
		p.webhooksList(), p.webhooksFailed(), p.webhooksReplay(), p.webhooksTest(),
		p.token(), p.keysNew(), p.canary(), p.doctor(), p.undoRenames(), p.load(), p.version(),
	}
}

func (p program) version() cli.Command {
	return cli.Command{Name: "version", Usage: "print the version and the commit", Run: func(_ context.Context, from settings.Sources) error {
		if err := flagsOnly(nil, from); err != nil {
			return err
		}
		_, err := fmt.Fprintln(p.Stdout, p.Build)
		return err
	}}
}

// flagsOnly reads the settings of a command that takes no arguments, and returns the first problem.
func flagsOnly(t settings.Table, from settings.Sources) error {
	rest, problems := t.Read(from)
	if len(rest) > 0 {
		problems = append(problems, settings.NoArguments(from.Command))
	}
	return cmp.Or(problems...)
}

// inServerFile returns the settings allowed in a config file. A file written for the server also
// works for the other commands.
func inServerFile() settings.Table { return new(settings.Server).Table() }
