// Command bencharchive compares a cluster that has an archive with one that has none, over loopback, and
// prints a Markdown table. The archive is a stand-in for S3 in this process, which counts and delays
// the calls. With --history it measures the size and the speed of history instead, on one node with an
// archive in a folder. A missed goal never causes a failure.
//
//	make bench-archive
//	make bench-history
//	go run ./bencharchive --weft ../bin/weft --only boards,rooms --boards 50 --rooms 200
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/weftsync/weft/integration/local"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:])
	stop()
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "bencharchive:", err)
		os.Exit(1)
	}
}

// options holds the command-line flags.
type options struct {
	weft, only                string
	rounds, boards, rooms     int
	delay, interval, duration time.Duration
	changes                   int64
	verbose, history          bool
}

// figure is one cluster's result for a line of the table. A value of zero is not compared.
type figure struct {
	name, goal, text string
	value            float64
}

// part measures one cluster. It runs once without the archive and once with it, in each round if it is timed.
type part struct {
	name  string
	timed bool
	do    func(*site, context.Context) ([]figure, error)
}

var parts = []part{{"boards", false, (*site).coldBoards}, {"rooms", false, (*site).smallRooms}, {"edits", true, (*site).edits}}

func parse(args []string) (o options, err error) {
	flags := flag.NewFlagSet("bencharchive", flag.ContinueOnError)
	flags.StringVar(&o.weft, "weft", "../bin/weft", "the weft program")
	flags.StringVar(&o.only, "only", "boards,rooms,edits", "parts, separated by commas")
	flags.IntVar(&o.rounds, "rounds", 1, "how often the edits are measured; the table has the medians")
	flags.IntVar(&o.boards, "boards", 2000, "copies of the board; without the archive, each takes 0.7 MB in Redis")
	flags.IntVar(&o.rooms, "rooms", 2000, "small rooms; ten times as many are measured too")
	flags.DurationVar(&o.delay, "delay", 50*time.Millisecond, "added to each archive call while times and round trips are measured")
	flags.DurationVar(&o.interval, "interval", 10*time.Second, "the nodes' --archive-interval")
	flags.DurationVar(&o.duration, "duration", 20*time.Second, "how long the edits are measured; best a multiple of the interval")
	flags.BoolVar(&o.history, "history", false, "measure history instead; only --changes and --interval apply")
	flags.Int64Var(&o.changes, "changes", 10000, "with --history, the changes behind the board; ten times as many are measured too")
	flags.BoolVar(&o.verbose, "v", false, "show what the processes log")
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	switch {
	case flags.NArg() > 0:
		return o, fmt.Errorf("unexpected argument %q", flags.Arg(0))
	case o.rounds < 1 || o.boards < 1 || o.changes < 1:
		return o, errors.New("--rounds, --boards and --changes must be at least 1")
	case o.rooms < pageSize:
		return o, fmt.Errorf("--rooms must be at least %d, a page of the list", pageSize)
	case o.delay <= 0 || o.interval < time.Second || o.duration < o.interval:
		return o, errors.New("--delay must be above 0, --interval at least 1s, and --duration at least one interval")
	}
	for name := range strings.SplitSeq(o.only, ",") {
		if !slices.ContainsFunc(parts, func(p part) bool { return p.name == name }) {
			return o, fmt.Errorf("--only: %q is not one of %s", name, flags.Lookup("only").DefValue)
		}
	}
	return o, nil
}

func run(ctx context.Context, args []string) error {
	o, err := parse(args)
	if err != nil {
		return err
	}
	if o.history {
		return measureHistory(ctx, o)
	}
	fmt.Printf("%d cores (%s), %s. Three nodes, Redis, the archive and the clients share the machine.\n\n", runtime.NumCPU(), local.CPUModel(), runtime.Version())
	fmt.Println("| measure | without the archive | with it | ratio | goal |\n|---|--:|--:|--:|---|")
	for _, p := range parts {
		if !slices.Contains(strings.Split(o.only, ","), p.name) {
			continue
		}
		results := map[bool][]figure{}
		for round := 0; round == 0 || p.timed && round < o.rounds; round++ {
			for _, archived := range []bool{false, true} {
				figures, err := measure(ctx, o, p, archived)
				if err != nil {
					return fmt.Errorf("%s: %w", p.name, err)
				}
				results[archived] = append(results[archived], figures...)
			}
		}
		printRows(results[false], results[true])
	}
	return nil
}

// measure runs a part on a fresh cluster.
func measure(ctx context.Context, o options, p part, archived bool) ([]figure, error) {
	s := &site{options: o}
	defer s.close()
	if err := s.start(ctx, archived, !p.timed); err != nil {
		return nil, err
	}
	return p.do(s, ctx)
}

func printRows(without, with []figure) {
	printed := map[string]bool{}
	for _, f := range with {
		if printed[f.name] {
			continue
		}
		printed[f.name] = true
		a, b, ratio := median(without, f.name), median(with, f.name), ""
		if a.value > 0 && b.value > 0 {
			ratio = fmt.Sprintf("%.3g", b.value/a.value)
		}
		fmt.Printf("| %s | %s | %s | %s | %s |\n", f.name, a.text, b.text, ratio, f.goal)
	}
}

// median returns the middle one of the figures with a name, or an empty one.
func median(all []figure, name string) figure {
	named := slices.DeleteFunc(slices.Clone(all), func(f figure) bool { return f.name != name })
	if len(named) == 0 {
		return figure{}
	}
	slices.SortFunc(named, func(a, b figure) int { return cmp.Compare(a.value, b.value) })
	return named[len(named)/2]
}

func number(name, goal, format string, value float64) figure {
	return figure{name, goal, fmt.Sprintf(format, value), value}
}

// percentile sorts the times, and returns one of them as a figure.
func percentile(name, goal string, times []time.Duration, p int) figure {
	slices.Sort(times)
	return number(name, goal, "%.1f ms", times[len(times)*p/100].Seconds()*1000)
}
