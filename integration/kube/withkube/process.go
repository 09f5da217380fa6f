//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"
)

// process is a running component. Its output goes to a log file named after it.
type process struct {
	name string
	cmd  *exec.Cmd
	end  chan struct{} // closed on exit
}

// startProcess starts a component that cannot outlive this process.
func startProcess(name string, args ...string) (*process, error) {
	log, err := os.Create(filepath.Join(logDir, name+".log"))
	if err != nil {
		return nil, err
	}
	p := &process{name: name, cmd: exec.Command(name, args...), end: make(chan struct{})}
	p.cmd.Stdout, p.cmd.Stderr = log, log
	p.cmd.Dir = stateDir
	// Use a separate process group, so that Ctrl-C does not stop the component before its
	// workloads.
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	if err := errors.Join(p.cmd.Start(), log.Close()); err != nil {
		return nil, fmt.Errorf("starting %s: %w", name, err)
	}
	go func() {
		defer close(p.end)
		_ = p.cmd.Wait() // the exit status is unused
	}()
	return p, nil
}

// stop sends SIGTERM, and kills the process if it is still running after patience.
func (p *process) stop(patience time.Duration) {
	_ = p.cmd.Process.Signal(syscall.SIGTERM) // fails if it has exited
	select {
	case <-p.end:
	case <-time.After(patience):
		_ = p.cmd.Process.Kill()
		<-p.end
	}
}

// await waits until ready succeeds or the process exits.
func (p *process) await(ctx context.Context, patience time.Duration, ready func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		err := ready(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-p.end:
			return fmt.Errorf("%s has ended; it said:\n%s", p.name, p.said())
		case <-ctx.Done():
			return errors.Join(fmt.Errorf("%s is not ready after %v: %w; it said:\n%s", p.name, patience, err, p.said()), context.Cause(ctx))
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// said returns the tail of the process's log.
func (p *process) said() string {
	text, err := os.ReadFile(filepath.Join(logDir, p.name+".log"))
	if err != nil {
		return err.Error()
	}
	return string(text[max(0, len(text)-3000):])
}
