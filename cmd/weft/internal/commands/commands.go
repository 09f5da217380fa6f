// Package commands has every command of weft except serve: its flags and its output. Those in
// rooms.go, files.go, moderation.go, check.go, history.go, nodes.go and webhooks.go call a running server through remote.go. Those in
// transfer.go also work on a server's storage, through location.go. Those in archive.go look after the archive.
package commands

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
)

// program gives the commands their environment and output.
type program struct{ *cli.Program }

// All returns the commands in the order of the help text, with their examples.
func All(in *cli.Program) []cli.Command {
	p := program{in}
	return slices.Concat(
		task(cli.TaskServe,
			withExamples(p.configCheck(), "weft config check --config weft.yaml"),
			withExamples(p.configPrint(), "weft config print --config weft.yaml"),
			withExamples(p.configReference(), "weft config reference > settings.md")),
		task("Give access",
			withExamples(p.token(), "weft token --room sketch --write --ttl 1h"),
			withExamples(p.keysNew(), "weft keys new --id backend --scopes rooms:read --rooms 'team-*'")),
		task("Look at rooms and change them",
			withExamples(p.rooms(), "weft rooms", "weft rooms --config weft.yaml", "weft rooms --prefix team/ --json", "weft rooms --api-url http://10.0.0.5:9090"),
			withExamples(p.room(), "weft room sketch"),
			withExamples(p.usage(), "weft usage", "weft usage --prefix acme/ --json"),
			withExamples(p.sessions(), "weft sessions sketch"),
			withExamples(p.patch(), "weft patch sketch --file change.json"),
			withExamples(p.check(), "weft check", "weft check sketch --repair --dry-run"),
			withExamples(p.delete(), "weft delete sketch", "weft delete sketch --erase", "weft delete --prefix acme/ --erase")),
		task("Manage a room's files",
			withExamples(p.filesList(), "weft files list sketch"),
			withExamples(p.filesPut(), "weft files put sketch logo-1 logo.png"),
			withExamples(p.filesGet(), "weft files get sketch logo-1 logo.png"),
			withExamples(p.filesDelete(), "weft files delete sketch logo-1"),
			withExamples(p.filesPrune(), "weft files prune --dry-run", "weft files prune sketch --older-than 1d")),
		task("Moderate a room",
			withExamples(p.ban(), "weft ban sketch bob --for 10m --reason 'no spam here'", "weft ban sketch bob --lift"),
			withExamples(p.grant(), "weft grant sketch bob --for 10m --permissions readonly", "weft grant sketch ada --for 1h --role teacher", "weft grant sketch ada --lift"),
			withExamples(p.subjects(), "weft subjects sketch"),
			withExamples(p.kick(), "weft kick sketch bob --ban 10m --reason 'no spam here'")),
		task("Go back in a room's history",
			withExamples(p.history(), "weft history sketch --since 1h", "weft history sketch --subject bob"),
			withExamples(p.versions(), "weft versions sketch", "weft versions sketch --save Before"),
			withExamples(p.restore(), "weft restore sketch --at '1h ago' --dry-run", "weft restore sketch --version Before"),
			withExamples(p.revert(), "weft revert sketch --subject bob --since 1h")),
		task("Back up and move rooms",
			withExamples(p.export(), "weft export --dir backup", "weft export --prefix acme/ --dir acme", "weft export sketch --at 'yesterday 14:30' --dir earlier"),
			withExamples(p.imports(), "weft import backup --dry-run", "weft import backup --if-exists skip --verify"),
			withExamples(p.undoRenames(), "weft undo-renames data")),
		task("Look after the archive",
			withExamples(p.archiveInit(), "weft archive init --archive-url file:///srv/weft"),
			withExamples(p.archiveVerify(), "weft archive verify --archive-url file:///srv/weft"),
			withExamples(p.archiveCopy(), "weft archive copy --archive-url file:///srv/weft --to s3://bucket/weft"),
			withExamples(p.archiveRepair(), "weft archive repair --archive-url file:///srv/weft --dry-run", "weft archive repair sketch --archive-url file:///srv/weft --from s3://bucket/weft"),
			withExamples(p.archiveReplace(), "weft archive replace --redis-url redis://10.0.0.5 --archive-url s3://bucket/new"),
			withExamples(p.archiveWarm(), "weft archive warm", "weft archive warm --undo")),
		task("Manage nodes",
			withExamples(p.nodes(), "weft nodes"),
			withExamples(p.setNodeState("drain", "make a node hand over its rooms and close its sockets; the process keeps running"), "weft drain weft-2"),
			withExamples(p.setNodeState("cordon", "stop a node from taking new work; it keeps what it has"), "weft cordon weft-2"),
			withExamples(p.setNodeState("uncordon", "return a node to service"), "weft uncordon weft-2"),
			withExamples(p.running(), "weft config")),
		task("Manage webhooks",
			withExamples(p.webhooksList(), "weft webhooks list"),
			withExamples(p.webhooksFailed(), "weft webhooks failed"),
			withExamples(p.webhooksReplay(), "weft webhooks replay"),
			withExamples(p.webhooksTest(), "weft webhooks test app.example.com-213fff60")),
		task("Find faults",
			withExamples(p.doctor(), "weft doctor --config weft.yaml", "weft doctor --redis-url redis://127.0.0.1 --format json"),
			withExamples(p.canary(), "weft canary wss://canvas.example.com"),
			withExamples(p.events(), "weft events"),
			withExamples(p.trace(), "weft trace sketch"),
			withExamples(p.load(), "weft load --url ws://127.0.0.1:8080 --rooms 10 --clients 4 --duration 30s")),
		task(cli.TaskAbout, withExamples(p.version(), "weft version")),
	)
}

func task(heading string, commands ...cli.Command) []cli.Command {
	for i := range commands {
		commands[i].Task = heading
	}
	return commands
}

func withExamples(c cli.Command, examples ...string) cli.Command {
	c.Examples = examples
	return c
}

func (p program) version() cli.Command {
	return cli.Command{Name: "version", Usage: "print the version and the commit; weft --version does the same", Run: func(_ context.Context, from settings.Sources) error {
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
