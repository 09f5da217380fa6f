package main

import (
	"cmp"
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// options holds the command-line flags. The suite that defines a flag describes it.
type options struct {
	weft, against string
	published     string
	only          []string
	rounds        int
	duration      time.Duration
	verbose       bool

	// Flags of the node suite.
	load, out                 string
	compression, rules, roles bool
	skipPublished, skipWeft   bool

	// Flags of the boards suite.
	postgres string

	// Flags of the files suite.
	archiveURL string

	// Flags of the scale suite.
	quota, redisQuota float64 // cores
	sizes             []int   // of clusters, ascending
	limit, crowdSize  int     // users
	module            bool
	chart, profiles   string
	sides             []string // of the part core
	users, guess      int      // its fixed load, and where its search begins, or 0

	// Flags of the archive and history suites; the boards and scale suites have boards too.
	boards, rooms   int
	redisMiB        int // of the bulk suite
	delay, interval time.Duration
	changes         int64
}

// clusterProcessFlags defines the flags of every suite that starts a cluster.
func (o *options) clusterProcessFlags(flags *flag.FlagSet) {
	flags.StringVar(&o.weft, "weft", "../bin/weft", "the weft program")
	flags.BoolVar(&o.verbose, "v", false, "show what the processes log")
}

// publishedFlag defines the flag of every suite that starts the published server.
func (o *options) publishedFlag(flags *flag.FlagSet) {
	flags.StringVar(&o.published, "published", filepath.Join("node", "published-server.mjs"), "the script that runs the published server")
}

// onlyFlag defines --only, which selects among the named parts of a suite.
func (o *options) onlyFlag(flags *flag.FlagSet, names []string) {
	choiceFlag(flags, &o.only, "only", "`parts`", names, "all")
}

// choiceFlag defines a flag that takes some of the names. byDefault tells the help what an empty choice stands for.
func choiceFlag(flags *flag.FlagSet, chosen *[]string, flagName, what string, names []string, byDefault string) {
	flags.Func(flagName, what+", separated by commas: "+strings.Join(names, ", ")+" (default "+byDefault+")", func(list string) error {
		*chosen = strings.FieldsFunc(list, func(r rune) bool { return r == ',' })
		for _, name := range *chosen {
			if !slices.Contains(names, name) {
				return notOneOf(name, names)
			}
		}
		return nil
	})
}

func isChosen(chosen []string, name string) bool {
	return len(chosen) == 0 || slices.Contains(chosen, name)
}

func (o *options) selects(part string) bool { return isChosen(o.only, part) }

func notOneOf(name string, names []string) error {
	return fmt.Errorf("%q is not one of %s", name, strings.Join(names, ", "))
}

func inRange[T cmp.Ordered](name string, value, low, high T) error {
	if cmp.Less(value, low) || value > high { // cmp.Less is also true of NaN
		return fmt.Errorf("--%s: %v: want %v to %v", name, value, low, high)
	}
	return nil
}

func atLeast[T cmp.Ordered](name string, value, low T) error {
	if value < low {
		return fmt.Errorf("--%s: %v: want at least %v", name, value, low)
	}
	return nil
}
