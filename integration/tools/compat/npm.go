package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strings"
)

var (
	exportList        = regexp.MustCompile(`(?m)^export (type )?\{([^}]*)\}`)
	exportAll         = regexp.MustCompile(`(?m)^export (type )?\* from '(\.[^']*)'`)
	exportDeclaration = regexp.MustCompile(`(?m)^export (?:async )?(function|const|class|interface|type)\*? (\w+)`)
)

// npmFacts lists the commands and entry points of the npm package in a folder, with the names that each
// entry point exports. It reads the sources, so it needs neither Node nor a build.
func npmFacts(folder fs.FS) (f facts, err error) {
	text, err := fs.ReadFile(folder, "package.json")
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var manifest struct {
		Name    string
		Bin     map[string]string
		Exports map[string]any
	}
	if err = cmp.Or(err, json.Unmarshal(text, &manifest)); err != nil {
		return nil, fmt.Errorf("the npm package's manifest: %w", err)
	}
	for name := range manifest.Bin {
		f.add(manifest.Name, " has the command ", name)
	}
	for subpath, export := range manifest.Exports {
		if conditions, ok := export.(map[string]any); ok {
			export = conditions["default"]
		}
		target, _ := export.(string)
		entry := manifest.Name + strings.TrimPrefix(subpath, ".")
		f.add(entry)
		if built, ok := strings.CutPrefix(target, "./dist/"); ok {
			names, err := moduleFacts(folder, entry, "src/"+built)
			if err != nil {
				return nil, fmt.Errorf("the entry point %s: %w", entry, err)
			}
			f = append(f, names...)
		}
	}
	return f, nil
}

// moduleFacts lists the exports of a module, with those of the modules that it exports whole.
func moduleFacts(folder fs.FS, entry, module string) (facts, error) {
	source, err := fs.ReadFile(folder, strings.TrimSuffix(module, ".js")+".ts")
	if err != nil {
		return nil, err
	}
	f := exportFacts(entry, string(source))
	for _, whole := range exportAll.FindAllStringSubmatch(string(source), -1) {
		inner, err := moduleFacts(folder, entry, path.Join(path.Dir(module), whole[2]))
		if err != nil {
			return nil, err
		}
		for _, fact := range inner {
			if onlyTypes := whole[1] != ""; !onlyTypes || !strings.HasSuffix(fact, " as a value") {
				f = append(f, fact)
			}
		}
	}
	return f, nil
}

// exportFacts lists the names that a TypeScript module exports. A type may become a value, such as a
// class, but a value must stay a value.
func exportFacts(entry, source string) (f facts) {
	add := func(name string, onlyType bool) {
		if f.add(entry, " exports ", name); !onlyType {
			f.add(entry, " exports ", name, " as a value")
		}
	}
	for _, list := range exportList.FindAllStringSubmatch(source, -1) {
		for item := range strings.SplitSeq(list[2], ",") {
			if words := strings.Fields(item); len(words) > 0 {
				add(words[len(words)-1], list[1] != "" || words[0] == "type")
			}
		}
	}
	for _, declared := range exportDeclaration.FindAllStringSubmatch(source, -1) {
		add(declared[2], declared[1] == "type" || declared[1] == "interface")
	}
	return f
}
