package main

import (
	"context"
	"errors"
	"os/exec"
	"regexp"
	"strings"
	"time"

	"github.com/weftsync/weft/internal/program"

	"github.com/weftsync/weft/integration/local"
)

// server is one of the two servers being compared. Both save to a data directory every 2 s and
// accept tokens signed with the same secret.
type server interface {
	name() string
	// start returns once the server accepts connections.
	start(ctx context.Context, data string) (*running, error)
}

const (
	startLimit = 30 * time.Second
	stopLimit  = 20 * time.Second
)

// running is a server's process.
type running struct {
	*program.Process
	url   string
	first time.Duration // CPU time at the start of the workload
}

func launch(name string, cmd *exec.Cmd) (*running, error) {
	cmd.Env = program.Environment("WEFT_AUTH_JWT_SECRET=" + secret)
	p, err := program.Start(name, cmd)
	return &running{Process: p}, err
}

// await waits until the server is ready. On error it stops the server.
func (r *running) await(ctx context.Context, ready func(context.Context) bool) error {
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	if err := r.Await(ctx, ready); err != nil {
		r.stop()
		return err
	}
	r.first = local.CPUTime(r.PID())
	return nil
}

// used is the CPU time since the server was ready.
func (r *running) used() time.Duration { return local.CPUTime(r.PID()) - r.first }

// stop stops the process, gracefully if possible, and waits for it to exit.
func (r *running) stop() { r.Stop(stopLimit) }

// published is the npm server, under Node.
type published struct{ script string }

func (published) name() string { return "published" }

var listening = regexp.MustCompile(`(?m)^listening on (\d+)$`)

func (p published) start(ctx context.Context, data string) (*running, error) {
	r, err := launch(p.name(), exec.Command("node", p.script, "--port", "0", "--data", data, "--save-ms", "2000"))
	if err != nil {
		return nil, err
	}
	err = r.await(ctx, func(context.Context) bool {
		m := listening.FindStringSubmatch(r.Log.String())
		if m != nil {
			r.url = "ws://127.0.0.1:" + m[1] + "/"
		}
		return m != nil
	})
	return r, err
}

// weft is the program that this repository builds.
type weft struct {
	program, label string
	args           []string
}

func (w weft) name() string { return w.label }

func (w weft) start(ctx context.Context, data string) (*running, error) {
	listen, err := program.FreeAddr()
	if err != nil {
		return nil, err
	}
	admin, err := program.FreeAddr()
	if err != nil {
		return nil, err
	}
	r, err := launch(w.name(), exec.Command(w.program, append([]string{
		"serve", "--listen", listen, "--admin-listen", admin, "--data-dir", data, "--save-interval", "2s",
	}, w.args...)...))
	if err != nil {
		return nil, err
	}
	r.url = "ws://" + listen + "/"
	err = r.await(ctx, program.Ready(admin))
	return r, err
}

var errNoVersion = errors.New("unknown")

// version runs a program and returns the first line that it prints.
func version(program string, args ...string) (string, error) {
	out, err := exec.Command(program, args...).Output()
	if err != nil {
		return "", err
	}
	line, _, _ := strings.Cut(strings.TrimSpace(string(out)), "\n")
	if line == "" {
		return "", errNoVersion
	}
	return line, nil
}
