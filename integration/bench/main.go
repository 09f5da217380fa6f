// Command bench runs Weft's benchmarks over loopback, and prints Markdown tables. A missed target is
// reported, but is not a failure. Run it in the integration directory, on an otherwise idle machine:
//
//	go run ./bench [node]    # one node against the published server; about 15 minutes
//	go run ./bench boards    # the cost of storage on one node, with boards of ordinary size
//	go run ./bench scale     # the users that a core and a cluster hold, failures, restarts, sizing; about two hours
//	go run ./bench archive   # a cluster with and without an archive
//	go run ./bench bulk      # an import and a migration of ten times Redis's memory, beside edits in another room
//	go run ./bench history   # the size of history, and the time to read it
//	go run ./bench files     # fifty large uploads at once, beside edits in other rooms
//
// Each suite lists its options under --help, and its files begin with its name. The other files are
// shared: a measurement runs in a trial (trial.go), starts servers (servers.go), loads them with the
// editor's trace (package replay), with single patches (client.go, clients.go) or with `weft load`
// (load.go), and reads what they have used (usage.go, machine.go).
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
)

func main() {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // as it is under nohup
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	s, o, err := parse(os.Args[1:])
	if err == nil {
		err = runTrial(ctx, o, s.run)
	}
	stop()
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// suite is a group of measurements that has its own make target.
type suite struct {
	// flags defines the suite's flags, and returns the validation of their values.
	flags func(*flag.FlagSet, *options) (validate func() error)
	run   func(*trial)
}

var suites = map[string]suite{
	"node":    {nodeFlags, runNode},
	"boards":  {boardsFlags, runBoards},
	"scale":   {scaleFlags, runScale},
	"archive": {archiveFlags, runArchive},
	"bulk":    {bulkFlags, runBulk},
	"history": {historyFlags, runHistory},
	"files":   {filesFlags, runFiles},
}

func parse(args []string) (s suite, o options, err error) {
	name := "node"
	if len(args) > 0 && !strings.HasPrefix(args[0], "-") {
		name, args = args[0], args[1:]
	}
	s, ok := suites[name]
	if !ok {
		return s, o, notOneOf(name, slices.Sorted(maps.Keys(suites)))
	}
	flags := flag.NewFlagSet("bench "+name, flag.ContinueOnError)
	validate := s.flags(flags, &o)
	if err := flags.Parse(args); err != nil {
		return s, o, err
	}
	if flags.NArg() > 0 {
		return s, o, fmt.Errorf("unexpected argument %q", flags.Arg(0))
	}
	return s, o, validate()
}
