// Package program starts Weft and its dependencies for tests and benchmarks, and queries Weft's
// status. On Linux, no child process outlives its parent.
package program

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"
)

// Process is a started process. It is safe for concurrent use. A nil Process has not been started:
// its id is 0, it cannot be signaled, and waiting for it or stopping it does nothing.
type Process struct {
	Name string
	Log  *Log // its standard output and error

	cmd    *exec.Cmd
	exited chan struct{} // closed when it has ended and its log is complete
}

// Start starts a command. Its environment defaults to [Environment]. If cmd.Stdout is set, the
// output is also copied there.
func Start(name string, cmd *exec.Cmd) (*Process, error) {
	p := &Process{Name: name, Log: &Log{}, cmd: cmd, exited: make(chan struct{})}
	if cmd.Env == nil {
		cmd.Env = Environment()
	}
	out := io.Writer(p.Log)
	if cmd.Stdout != nil {
		out = io.MultiWriter(out, cmd.Stdout)
	}
	cmd.Stdout, cmd.Stderr = out, out
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	// Terminal interrupts should reach only this process, which passes them on.
	cmd.SysProcAttr.Setpgid = true
	dieWithParent(cmd.SysProcAttr)
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	go func() {
		defer close(p.exited)
		_ = cmd.Wait() // the result is in cmd.ProcessState
	}()
	return p, nil
}

// Environment returns this process's environment without any Weft settings, and with more appended. It has
// the collation C, because Redis 7.2 and later exit if they inherit a locale that the machine lacks.
func Environment(more ...string) []string {
	inherited := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "WEFT_") || strings.HasPrefix(v, "LC_ALL=") })
	return slices.Concat(inherited, []string{"LC_COLLATE=C"}, more)
}

// ErrExited is wrapped by the error from [Process.Await] if the process exits before it is ready.
var ErrExited = errors.New("ended at once")

// Await waits until the process is ready. An error includes the last line of its output.
func (p *Process) Await(ctx context.Context, ready func(context.Context) bool) error {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for !ready(ctx) {
		select {
		case <-tick.C:
		case <-p.exited:
			return fmt.Errorf("%s %w: %s", p.Name, ErrExited, p.Log.Last())
		case <-ctx.Done():
			return fmt.Errorf("%s is not ready: %w: %s", p.Name, ctx.Err(), p.Log.Last())
		}
	}
	return nil
}

// PID is the process's id.
func (p *Process) PID() int {
	if p == nil {
		return 0
	}
	return p.cmd.Process.Pid
}

// Exited is closed when the process has ended.
func (p *Process) Exited() <-chan struct{} { return p.exited }

// Wait waits for the process to exit. It returns nil for exit code 0 and an [exec.ExitError]
// otherwise.
func (p *Process) Wait(ctx context.Context) error {
	if p == nil {
		return nil
	}
	select {
	case <-p.exited:
	case <-ctx.Done():
		return fmt.Errorf("%s has not ended: %w", p.Name, ctx.Err())
	}
	if state := p.cmd.ProcessState; !state.Success() {
		return &exec.ExitError{ProcessState: state}
	}
	return nil
}

// ExitCode waits for the process to exit and returns its exit code, or -1 if a signal killed it.
func (p *Process) ExitCode(ctx context.Context) (int, error) {
	err := p.Wait(ctx)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode(), nil
	}
	return 0, err
}

var errNone = errors.New("there is no process")

// Signal sends a signal. It is not an error if the process has already exited.
func (p *Process) Signal(s syscall.Signal) error {
	if p == nil {
		return fmt.Errorf("signal %v: %w", s, errNone)
	}
	if err := p.cmd.Process.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("signal %v to %s: %w", s, p.Name, err)
	}
	return nil
}

// Stop sends SIGTERM, then SIGKILL after the given time, and waits for the process to exit. It
// reports whether SIGTERM was enough.
func (p *Process) Stop(within time.Duration) bool {
	if p == nil {
		return true
	}
	_ = p.Signal(syscall.SIGTERM) // a failure shows up as a timeout
	select {
	case <-p.exited:
		return true
	case <-time.After(within):
		p.Kill()
		return false
	}
}

// Kill sends SIGKILL, which also works on a stopped process, and waits for the process to exit.
func (p *Process) Kill() {
	if p == nil {
		return
	}
	_ = p.Signal(syscall.SIGKILL)
	<-p.exited
}
