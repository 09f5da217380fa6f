// Command cluster runs Redis and three Weft nodes with a folder archive behind a reverse proxy, and
// prints the playground's URL. A process that exits, or is killed as an experiment, is restarted
// after a few seconds. SIGUSR1 restarts the nodes in turn, and an interrupt stops everything.
//
//	make cluster
//	make cluster CLUSTER='--listen 127.0.0.1:8081 --admin-port 9091'
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/signal"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/weftsync/weft/integration/local"
)

// defaultAdminPort is where commands such as `weft rooms` look for a server.
const defaultAdminPort = 9090

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	err := run(ctx, os.Args[1:])
	stop()
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "cluster:", err)
		os.Exit(1)
	}
}

type options struct {
	weft         string
	listen       string
	logDir       string
	nodes        int
	adminPort    int
	restartDelay time.Duration
}

func parseOptions(args []string) (options, error) {
	var o options
	flags := flag.NewFlagSet("cluster", flag.ContinueOnError)
	flags.StringVar(&o.weft, "weft", "../bin/weft", "the weft program")
	flags.StringVar(&o.listen, "listen", "127.0.0.1:8080", "where the load balancer listens")
	flags.StringVar(&o.logDir, "logs", "bin/cluster-logs", "the folder for each process's log")
	flags.IntVar(&o.nodes, "nodes", 3, "how many nodes there are")
	flags.IntVar(&o.adminPort, "admin-port", defaultAdminPort, "the port of the admin page and the HTTP API on 127.0.0.1; if it is taken, a free one is used")
	flags.DurationVar(&o.restartDelay, "again", 5*time.Second, "after what time a process that ended is started again")
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	if flags.NArg() > 0 {
		return o, fmt.Errorf("unexpected argument %q", flags.Arg(0))
	}
	if o.nodes < 1 {
		return o, errors.New("--nodes must be at least 1")
	}
	if filepath.Base(o.weft) == o.weft {
		return o, nil // a bare name is looked up in the PATH
	}
	var err error
	o.weft, err = filepath.Abs(o.weft)
	return o, err
}

func run(ctx context.Context, args []string) error {
	o, err := parseOptions(args)
	if err != nil {
		return err
	}
	clients, err := listen(ctx, o.listen)
	if err != nil {
		return fmt.Errorf("%w: choose another address with make cluster CLUSTER='--listen 127.0.0.1:PORT'", err)
	}
	defer clients.Close()
	admin, err := listenForAdmin(ctx, o.adminPort)
	if err != nil {
		return err
	}
	defer admin.Close()
	dir, err := os.MkdirTemp("", "weft-cluster-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }() // the OS removes any leftovers
	logs := &logFiles{dir: o.logDir}
	defer logs.close()

	cluster, err := startCluster(ctx, o, dir, logs)
	if err == nil {
		defer cluster.Close()
	}
	if ctx.Err() != nil {
		return nil
	}
	if err != nil {
		return err
	}

	restarts := make(chan os.Signal, 1)
	signal.Notify(restarts, syscall.SIGUSR1)
	defer signal.Stop(restarts)
	printInstructions(o, clients.Addr(), admin.Addr(), cluster.Nodes)

	var tasks sync.WaitGroup
	proxy := &balancer{nodes: cluster.Nodes}
	tasks.Go(func() { proxy.serve(ctx, clients, proxy.clientAddress) })
	tasks.Go(func() { proxy.serve(ctx, admin, proxy.adminAddress) })
	supervise(ctx, cluster, o.restartDelay, restarts)
	tasks.Wait()
	return nil
}

// startCluster starts Redis and the nodes, with their data in dir.
func startCluster(ctx context.Context, o options, dir string, logs *logFiles) (*local.Cluster, error) {
	archive := &url.URL{Scheme: "file", Path: filepath.Join(dir, "archive")}
	if err := os.Mkdir(archive.Path, 0o700); err != nil {
		return nil, err
	}
	var logErr error
	cluster, err := local.Start(ctx, local.Config{
		Weft:  o.weft,
		Nodes: o.nodes,
		Dir:   dir,
		// A new cluster would refuse to start beside a data folder that a single node has left in the checkout.
		WorkDir: dir,
		// --dev creates the archive's marker. The default of --max-connections exceeds most limits on open files.
		Args:    []string{"--dev", "--archive-url", archive.String(), "--drain-timeout", "5s", "--max-connections", "3000"},
		Log:     errorLines{os.Stderr},
		Prepare: func(p *local.Program) { logErr = errors.Join(logErr, logs.attach(p)) },
	})
	if err == nil && logErr != nil {
		cluster.Close()
		return nil, logErr
	}
	return cluster, err
}

func printInstructions(o options, clients, admin net.Addr, nodes []*local.Node) {
	fmt.Printf("\nThe playground: http://%s\n", clients)
	fmt.Printf("The admin page: http://%s\n", admin)
	if admin.String() != loopback(defaultAdminPort) {
		fmt.Printf("  export WEFT_API_URL=http://%s  # for commands such as bin/weft rooms\n", admin)
	}
	fmt.Println("\nDraw, and try these in another terminal:")
	for _, n := range nodes {
		fmt.Printf("  kill -9 %d  # %s crashes\n", n.PID(), n.Name)
	}
	fmt.Printf("  kill -USR1 %d  # all nodes restart in turn\n", os.Getpid())
	fmt.Printf("\nThe logs are in %s. Ctrl-C stops the cluster and deletes its rooms.\n", o.logDir)
}

func loopback(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }

func listen(ctx context.Context, address string) (net.Listener, error) {
	return new(net.ListenConfig).Listen(ctx, "tcp", address)
}

// listenForAdmin listens on loopback, because the nodes take the proxy's requests for local ones.
func listenForAdmin(ctx context.Context, port int) (net.Listener, error) {
	listener, err := listen(ctx, loopback(port))
	if err != nil {
		fmt.Printf("The admin page gets another port: %v\n", err)
		return listen(ctx, loopback(0))
	}
	return listener, nil
}
