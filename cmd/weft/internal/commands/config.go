package commands

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strings"

	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
)

func (p program) configCheck() cli.Command {
	return p.config("config check", "validate the settings of `weft serve` without connecting to anything", func(*settings.Server, settings.Table) error {
		_, err := fmt.Fprintln(p.Stdout, "OK")
		return err
	})
}

func (p program) configPrint() cli.Command {
	return p.config("config print", "print the effective settings of `weft serve` and their sources as YAML, without secrets", func(o *settings.Server, t settings.Table) error {
		return o.WriteYAML(cli.Unescaped(p.Stdout), t)
	})
}

// config reads the settings of the server, and reports every problem.
func (p program) config(name, usage string, then func(*settings.Server, settings.Table) error) cli.Command {
	o := new(settings.Server)
	t := o.Table()
	return cli.Command{Name: name, Usage: usage, Table: t, Common: settings.Common, InFile: t, Run: func(_ context.Context, from settings.Sources) error {
		problems := o.Read(t, from)
		if errors.Is(cmp.Or(problems...), settings.ErrHelp) {
			return settings.ErrHelp
		}
		for _, v := range t.UnknownVariables(p.Env) {
			fmt.Fprintf(p.Stderr, "weft: %s is not a setting%s\n", v.Name, v.Suggestion)
		}
		for _, problem := range problems {
			fmt.Fprintf(p.Stderr, "weft: %v\n", problem)
		}
		if len(problems) > 0 {
			return cli.ExitStatus(cli.ExitSetting)
		}
		return then(o, t)
	}}
}

// referenceText is the prose of the settings reference. A comment in it marks the place of the tables.
//
//go:embed reference.md
var referenceText string

func (p program) configReference() cli.Command {
	return cli.Command{Name: "config reference", Usage: "print all settings of `weft serve` as Markdown", Run: func(_ context.Context, from settings.Sources) error {
		if err := flagsOnly(nil, from); err != nil {
			return err
		}
		head, tail, _ := strings.Cut(referenceText, "<!-- tables -->\n")
		if _, err := fmt.Fprint(p.Stdout, head); err != nil {
			return err
		}
		if err := inServerFile().Reference(p.Stdout); err != nil {
			return err
		}
		_, err := fmt.Fprint(p.Stdout, tail)
		return err
	}}
}
