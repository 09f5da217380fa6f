package main

import (
	"errors"
	"regexp"
	"strings"
)

var (
	// commandLine matches an entry in the list of commands. The first release did not repeat "weft".
	commandLine = regexp.MustCompile(`(?m)^(?:  weft |   )([a-z-]+(?: [a-z-]+)?)  `)
	// flagEntry matches a flag's name, the form of its value and its description.
	flagEntry = regexp.MustCompile(`(?m)^  --([a-z0-9-]+) ?(.*)((?:\n      .*)*)`)
	variable  = regexp.MustCompile(`\[(WEFT_\w+)[,\]]`)
	choices   = regexp.MustCompile(`^[a-z0-9-]+(\|[a-z0-9-]+)+$`)
)

// commandFacts lists the commands and their settings. It reads them from the help, which is made
// from the same tables as the parsers.
func commandFacts(help func(command ...string) (string, error)) (f facts, err error) {
	list, err := help()
	if err != nil {
		return nil, err
	}
	for _, entry := range commandLine.FindAllStringSubmatch(list, -1) {
		text, err := help(strings.Fields(entry[1])...)
		if err != nil {
			return nil, err
		}
		command := "weft " + entry[1]
		f.add(command)
		if entry[1] == "config check" || entry[1] == "config print" { // they share the table of serve
			continue
		}
		for _, flag := range flagEntry.FindAllStringSubmatch(text, -1) {
			name, value, description := flag[1], flag[2], flag[3]
			f.add(command, " --", name)
			switch {
			case value == "":
				f.add(command, " --", name, " is a switch")
			case choices.MatchString(value):
				for choice := range strings.SplitSeq(value, "|") {
					f.add(command, " --", name, "=", choice)
				}
			}
			if v := variable.FindStringSubmatch(description); v != nil {
				f.add(command, " reads ", v[1])
				if entry[1] == "serve" && name != "config" { // a setting with a variable has a key too
					f.add("YAML key ", name)
				}
			}
		}
	}
	if len(f) == 0 {
		return nil, errors.New("weft --help lists no commands")
	}
	return f, nil
}
