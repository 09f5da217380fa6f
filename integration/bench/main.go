// Command bench compares Weft with the published Node server. It runs the same workloads on the
// same machine, alternating between the servers for several rounds, and prints the medians as a
// Markdown table.
//
// Run it in the integration directory, on an otherwise idle machine:
//
//	go run ./bench                         # all workloads, 5 rounds, about 15 minutes
//	go run ./bench --only trace --rounds 1
//	go run ./bench --out results.json      # save every run
//	go run ./bench --against old/bin/weft  # compare with another build of Weft instead
//
// Each run starts a new server with an empty data directory (work.go, server.go), drives it with
// the editor's recording (trace.go) or `weft load --json`, and stops it. `weft load` gets half of the
// machine's processors. The load's CPU time is counted separately. Other activity on the machine is
// measured too, and reported if it was enough to skew the numbers.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/weftsync/weft/internal/program"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx, os.Args[1:])
	stop()
	if errors.Is(err, flag.ErrHelp) {
		return
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// options holds the command-line flags.
type options struct {
	rounds      int
	duration    time.Duration
	only        string
	weft        string
	load        string
	published   string
	out         string
	against     string
	compression bool
	rules       bool
	roles       bool
	skipPub     bool
	skipWeft    bool
}

func parse(args []string) (options, error) {
	var o options
	flags := flag.NewFlagSet("bench", flag.ContinueOnError)
	flags.IntVar(&o.rounds, "rounds", 5, "how often each work is done on each server")
	flags.DurationVar(&o.duration, "duration", 10*time.Second, "the measured time of one run (the large room: twice that)")
	flags.StringVar(&o.only, "only", "", "works to do, separated by commas: "+strings.Join(workNames(), ", ")+" (default all)")
	flags.StringVar(&o.weft, "weft", "", "the weft program to measure (default: build ../cmd/weft)")
	flags.StringVar(&o.load, "load", "", "the weft program whose load command makes the load (default: the same)")
	flags.StringVar(&o.published, "published", filepath.Join("node", "published-server.mjs"), "the script that runs the published server")
	flags.StringVar(&o.out, "out", "", "file for the raw results, as JSON")
	flags.StringVar(&o.against, "against", "", "another weft program, to be measured in the published server's place")
	flags.BoolVar(&o.compression, "compression", false, "compare Weft with compression against Weft without it")
	flags.BoolVar(&o.rules, "rules", false, "compare Weft with the editor's preset of rules against Weft without rules")
	flags.BoolVar(&o.roles, "roles", false, "like --rules, and every user is a student in a classroom")
	flags.BoolVar(&o.skipPub, "skip-published", false, "measure only Weft")
	flags.BoolVar(&o.skipWeft, "skip-weft", false, "measure only the published server (needs --load or --weft)")
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	switch o.rules = o.rules || o.roles; {
	case flags.NArg() > 0:
		return o, fmt.Errorf("unexpected argument %q", flags.Arg(0))
	case o.rounds < 1 || o.rounds > 100:
		return o, fmt.Errorf("--rounds: %d: want 1 to 100", o.rounds)
	case o.duration < time.Second || o.duration > time.Hour:
		return o, fmt.Errorf("--duration: %v: want 1s to 1h", o.duration)
	case o.skipPub && o.against != "":
		return o, errors.New("--skip-published and --against exclude each other")
	case o.compression && (o.skipPub || o.skipWeft || o.against != ""):
		return o, errors.New("--compression excludes --against, --skip-published and --skip-weft")
	case o.rules && (o.compression || o.skipPub || o.skipWeft || o.against != ""):
		return o, errors.New("--rules excludes --compression, --against, --skip-published and --skip-weft")
	case o.skipPub && o.skipWeft:
		return o, errors.New("--skip-published and --skip-weft leave nothing to measure")
	}
	for name := range strings.SplitSeq(o.only, ",") {
		if name != "" && !slices.Contains(workNames(), name) {
			return o, fmt.Errorf("--only: %q is not one of %s", name, strings.Join(workNames(), ", "))
		}
	}
	return o, nil
}

// The rules of --rules, and what --roles adds.
const (
	preset    = "extends: woven-canvas\n"
	classroom = "identity: {user.userId: sub, user.name: name}\ndefaultRole: student\nroles: {student: {create: true, change: own, delete: own}}\n"
)

// other returns the name of the server that Weft is compared with.
func (o options) other() string {
	if o.compression {
		return "uncompressed"
	}
	if o.rules {
		return "no rules"
	}
	if o.against != "" {
		return "against"
	}
	return "published"
}

func run(ctx context.Context, args []string) error {
	o, err := parse(args)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "weft-bench-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }() // the OS removes any leftovers
	if o.weft == "" && (o.load == "" || !o.skipWeft) {
		if o.weft, err = program.Build(dir); err != nil {
			return err
		}
	}
	if o.load == "" {
		o.load = o.weft
	}
	var servers []server
	if o.against != "" {
		servers = append(servers, weft{program: o.against, label: o.other()})
	} else if !o.skipPub {
		servers = append(servers, published{script: o.published})
	}
	if !o.skipWeft {
		servers = append(servers, weft{program: o.weft, label: "weft"})
	}
	if o.compression {
		servers = []server{
			weft{program: o.weft, label: o.other(), args: []string{"--compression=false"}},
			weft{program: o.weft, label: "weft", args: []string{"--compression=true"}},
		}
	}
	if o.rules {
		file := filepath.Join(dir, "rules.yaml")
		text := preset
		if o.roles {
			text += classroom
		}
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			return err
		}
		servers = []server{weft{program: o.weft, label: o.other()}, weft{program: o.weft, label: "weft", args: []string{"--rules-file", file}}}
	}

	results := Results{Machine: machine(o), Other: o.other(), Rounds: o.rounds, Seconds: o.duration.Seconds()}
	for round := range o.rounds {
		for _, w := range works {
			if o.only != "" && !slices.Contains(strings.Split(o.only, ","), w.name) {
				continue
			}
			for i := range servers {
				s := servers[(i+round)%len(servers)] // alternate which server goes first
				result := measure(ctx, o, dir, w, s)
				if ctx.Err() != nil {
					return ctx.Err()
				}
				result.Round = round + 1
				results.Runs = append(results.Runs, result)
				fmt.Fprintln(os.Stderr, result.line())
			}
		}
	}
	results.writeMarkdown(os.Stdout)
	if o.out != "" {
		b, err := json.MarshalIndent(results, "", "  ")
		if err != nil {
			return err
		}
		if err := os.WriteFile(o.out, append(b, '\n'), 0o644); err != nil {
			return err
		}
	}
	return results.failure()
}
