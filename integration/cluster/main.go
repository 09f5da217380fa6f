// Command cluster runs Redis, three Weft nodes with a folder archive, and a load balancer locally, and
// prints the playground's URL. A process that exits, or is killed as an experiment, is restarted
// after a few seconds. An interrupt stops everything.
//
//	make cluster
//	go run ./cluster --weft ../bin/weft --listen 127.0.0.1:8080
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/url"
	"os"
	"os/signal"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/weftsync/weft/integration/local"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:])
	stop()
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "cluster:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	c := local.Config{Args: []string{"--dev", "--drain-timeout", "5s"}, Log: os.Stderr}
	flags := flag.NewFlagSet("cluster", flag.ContinueOnError)
	flags.StringVar(&c.Weft, "weft", "../bin/weft", "the weft program")
	flags.StringVar(&c.Listen, "listen", "127.0.0.1:8080", "where the load balancer listens")
	flags.IntVar(&c.Nodes, "nodes", 3, "how many nodes there are")
	again := flags.Duration("again", 5*time.Second, "after what time a process that ended is started again")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if flags.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q", flags.Arg(0))
	}
	var err error
	if c.Dir, err = os.MkdirTemp("", "weft-cluster-"); err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(c.Dir) }() // the OS removes any leftovers
	archive := filepath.Join(c.Dir, "archive")
	if err := os.Mkdir(archive, 0o700); err != nil {
		return err
	}
	c.Args = append(c.Args, "--archive-url", (&url.URL{Scheme: "file", Path: archive}).String()) // --dev creates the marker
	x, err := local.Start(ctx, c)
	if ctx.Err() != nil {
		return nil
	}
	if err != nil {
		return err
	}
	defer x.Close()
	fmt.Printf("\nThe playground: http://%s (interrupt to end). The nodes' admin pages:\n", c.Listen)
	for _, n := range x.Nodes {
		fmt.Printf("  http://%s  # %s\n", n.Admin, n.Name)
	}
	fmt.Printf("\nThe archive: %s (removed at the end)\n", archive)
	fmt.Println("\nKill any of these and watch:")
	var supervisors sync.WaitGroup
	for _, p := range x.Programs() {
		fmt.Printf("  kill -9 %d  # %s\n", p.PID(), p.Name)
		supervisors.Go(func() { keep(ctx, p, *again) })
	}
	fmt.Println()
	supervisors.Wait()
	return nil
}

// keep restarts a program whenever it exits.
func keep(ctx context.Context, p *local.Program, again time.Duration) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.Exited():
			fmt.Printf("%s has ended and is started again in %v\n", p.Name, again)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(again):
		}
		if err := p.Start(ctx); err != nil && ctx.Err() == nil {
			fmt.Println(err)
			continue
		}
		fmt.Printf("%s is back: kill -9 %d\n", p.Name, p.PID())
	}
}
