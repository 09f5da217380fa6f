//go:build linux

// Command withkube creates a single-node Kubernetes on the host, runs a command against it, and
// exits with the command's status:
//
//	withkube COMMAND…
//
// The command finds the cluster in KUBECONFIG. WEFT_KUBE_IMPORT names a program that imports an
// image in `docker save` format from standard input.
//
// The components come from the PATH, where `make kube-test` provides them, and ../pause must have
// been built next to this program. They run as root, listen on host-local addresses, and keep all
// state under one directory. When the command exits or a signal arrives, withkube stops everything,
// removes containers, networks and firewall rules, and restores the kernel settings. If a run is
// killed, the next run cleans up after it.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"
)

func main() {
	limit := flag.Duration("limit", 50*time.Minute, "end the command after this time")
	flag.Parse()
	code, err := run(*limit, flag.Args())
	if err != nil {
		fmt.Fprintln(os.Stderr, "withkube:", err)
		code = max(code, 1)
	}
	os.Exit(code)
}

func run(limit time.Duration, command []string) (code int, err error) {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	if len(command) == 0 {
		return 2, errors.New("which command?")
	}
	if os.Geteuid() != 0 {
		return 1, errors.New("a cluster on this machine needs root")
	}
	machine, err := takeMachine()
	if err != nil {
		return 1, err
	}
	defer func() { err = errors.Join(err, machine.giveBack()) }()
	c := &cluster{machine: machine}
	defer func() { err = errors.Join(err, c.stop()) }()
	begin := time.Now()
	if err := c.start(ctx); err != nil {
		return 1, err
	}
	fmt.Printf("withkube: a cluster of one node was made in %v\n", time.Since(begin).Round(100*time.Millisecond))
	return c.run(ctx, limit, command)
}

// run runs the command with a time limit. A signal to withkube also terminates the command.
func (c *cluster) run(ctx context.Context, limit time.Duration, command []string) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	importer := filepath.Join(stateDir, "import-image")
	script := fmt.Sprintf("#!/bin/sh\nexec ctr --address %s --namespace k8s.io images import -\n", socket)
	if err := os.WriteFile(importer, []byte(script), 0o700); err != nil {
		return 1, err
	}
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.Env = append(os.Environ(),
		"KUBECONFIG="+kubeconfig,
		"WEFT_KUBE_IMPORT="+importer)
	// Use a separate process group, so that the command's children are terminated with it.
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM, Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.WaitDelay = 30 * time.Second
	err := cmd.Run()
	if cmd.Process != nil {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // the group may be empty
	}
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) && ctx.Err() == nil {
		return exit.ExitCode(), nil
	}
	if ctx.Err() != nil {
		return 1, fmt.Errorf("%s was ended: %w", command[0], context.Cause(ctx))
	}
	return 0, err
}
