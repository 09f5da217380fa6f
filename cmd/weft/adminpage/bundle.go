package adminpage

import (
	"fmt"
	"path"
	"regexp"
	"strings"
)

// The modules use only these forms of import and export, at the start of a line, and do not import each other in a cycle.
var (
	importLine = regexp.MustCompile(`(?m)^import (\{[\w, ]+\}) from '(.+)'$`)
	exportLine = regexp.MustCompile(`(?m)^export ((?:const|class|function|async function) (\w+))`)
)

// bundle returns one script that runs a module after those that it imports, each in its own scope.
func bundle(entry string) string {
	var script strings.Builder
	script.WriteString("'use strict'\nconst modules = {}\n")
	added := map[string]bool{}
	var add func(name string)
	add = func(name string) {
		if added[name] {
			return
		}
		added[name] = true
		text := importLine.ReplaceAllStringFunc(read(name), func(line string) string {
			found := importLine.FindStringSubmatch(line)
			from := path.Join(path.Dir(name), found[2])
			add(from)
			return fmt.Sprintf("const %s = modules[%q]", found[1], from)
		})
		var exported []string
		for _, found := range exportLine.FindAllStringSubmatch(text, -1) {
			exported = append(exported, found[2])
		}
		fmt.Fprintf(&script, "modules[%q] = (() => {\n%sreturn { %s }\n})()\n", name, exportLine.ReplaceAllString(text, "$1"), strings.Join(exported, ", "))
	}
	add(entry)
	return script.String()
}
