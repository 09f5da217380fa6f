package owner

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/nodeenv"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/flow"
)

// verifier asks Redis whether it still has what owners wrote and read. It is safe for concurrent use.
type verifier struct {
	env    *nodeenv.Env
	mu     sync.Mutex
	script redisx.Pipelined
}

func newVerifier(env *nodeenv.Env) *verifier {
	return &verifier{env: env, script: redisx.Pipelined{Script: schema.LookScript}}
}

// look checks the tenures in one round trip. Each error says what is wrong with one, or why the
// check failed; see answered.
func (v *verifier) look(ctx context.Context, list []*tenure) []error {
	results := v.lookOnce(ctx, list)
	if slices.ContainsFunc(results, func(err error) bool { return redis.HasErrorPrefix(err, "NOSCRIPT") }) {
		return v.lookOnce(ctx, list) // load the script into a restarted or newly promoted Redis
	}
	return results
}

// answered reports whether the result of a fenced script is conclusive.
func answered(err error) bool {
	return err == nil || checkpoint.IsForgotten(err) || checkpoint.IsFenced(err)
}

func (v *verifier) lookOnce(ctx context.Context, list []*tenure) []error {
	began, pipe := time.Now(), v.env.Control.Pipeline()
	cmds := make([]*redis.Cmd, len(list))
	v.mu.Lock()
	for n, t := range list {
		keys, args := t.fenceOf().Look(v.env.Keys.Prefix)
		cmds[n] = v.script.Eval(ctx, pipe, keys, args...)
	}
	v.mu.Unlock()
	_, _ = pipe.Exec(ctx) // each has its own error
	results := make([]error, len(list))
	v.mu.Lock()
	defer v.mu.Unlock()
	var unknown error
	for n, cmd := range cmds {
		if results[n] = cmd.Err(); results[n] == nil {
			list[n].verified.Store(&began)
		} else if !answered(results[n]) {
			unknown = results[n]
		}
	}
	v.script.Observe(unknown)
	return results
}

// Verify checks all partitions that this node owns. It ends those that another node has claimed,
// and restores those for which Redis has lost writes. Partitions on an unreachable Redis Cluster
// master are paused until it answers. Verify returns an error if no partition could be checked.
func (o *Ownership) Verify(ctx context.Context) error {
	_, err := o.verify(ctx, o.list(), true)
	return err
}

// verify implements Verify. trouble is set if some partitions could not be checked. They are paused
// only if wait is set.
func (o *Ownership) verify(ctx context.Context, list []*partition, wait bool) (trouble, err error) {
	list = slices.DeleteFunc(list, func(p *partition) bool { return p.phase() == releasing })
	if len(list) == 0 {
		return nil, nil
	}
	known, tenures := false, make([]*tenure, len(list))
	for n, p := range list {
		tenures[n] = p.tenure
	}
	for n, err := range o.verifier.look(ctx, tenures) {
		p := list[n]
		if !answered(err) {
			trouble = err
			if wait {
				p.queue.unverified.Store(true)
			}
			continue
		}
		known = true
		p.refused(err)
		if p.queue.unverified.Swap(false) {
			o.readers.wake()
		}
	}
	if !known {
		return trouble, trouble
	}
	return trouble, nil
}

// Restore rewrites everything this node knows about its partitions, even if Redis has the end of
// each chain, since earlier data may be missing.
func (o *Ownership) Restore() {
	for _, p := range o.list() {
		p.restorer.force()
	}
}

// verifyInterval is how often a node checks whether Redis has lost writes to an idle partition.
const verifyInterval = time.Second

// unusedRounds is the number of intervals between checks of an unused partition.
const unusedRounds = 8

// watch verifies periodically, and immediately after an error, until the context ends.
func (o *Ownership) watch(ctx context.Context) {
	for round := 0; flow.Every(ctx, verifyInterval, o.verifyRequests); round++ {
		list := o.list()
		if round%unusedRounds != 0 {
			// Such an owner could restore only its claim, and checks before it uses the first room.
			list = slices.DeleteFunc(list, func(p *partition) bool { return !p.log.used.Load() && !p.queue.unverified.Load() })
		}
		if err, _ := o.verify(ctx, list, false); err != nil && ctx.Err() == nil {
			o.env.Trouble.Note("cannot determine what Redis has lost", err)
		}
	}
}

// requestVerify triggers an immediate check.
func (o *Ownership) requestVerify() {
	flow.Wake(o.verifyRequests)
}
