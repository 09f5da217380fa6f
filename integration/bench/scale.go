package main

import (
	"errors"
	"flag"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weftsync/weft/integration/replay"
	"github.com/weftsync/weft/internal/testutil/storeserver"
)

// scalePart is a part of the scale suite, which prints a table.
type scalePart struct {
	name    string
	measure func(*rig)
	// compares says that the other build takes part in a run of the whole suite. It takes part in any part that --only names.
	compares  bool
	hasQuotas bool // and so needs cgroups
}

var scaleParts = []scalePart{
	{name: "core", measure: measureCore, compares: true},
	{name: "nodes", measure: measureNodes, hasQuotas: true, compares: true},
	{name: "redis", measure: measureRedis, hasQuotas: true},
	{name: "kill", measure: measureKill, hasQuotas: true},
	{name: "restarts", measure: measureRestarts, hasQuotas: true},
	{name: "cost", measure: measureCost, hasQuotas: true, compares: true},
	{name: "boards", measure: measureBoards, hasQuotas: true, compares: true},
	{name: "light", measure: measureLight, hasQuotas: true, compares: true},
	{name: "overload", measure: measureOverload, hasQuotas: true},
	{name: "crowd", measure: measureCrowd, hasQuotas: true},
	{name: "routing", measure: measureRouting},
	{name: "hang", measure: measureHang},
	{name: "size", measure: measureSize},
}

func scaleFlags(flags *flag.FlagSet, o *options) func() error {
	o.clusterProcessFlags(flags)
	o.onlyFlag(flags, collect(scaleParts, func(p scalePart) string { return p.name }))
	flags.StringVar(&o.against, "against", "", "another weft `program`, measured in turns with the first: in the parts that --only names, or else in core, nodes, cost, boards and light")
	o.publishedFlag(flags)
	choiceFlag(flags, &o.sides, "sides", "the `servers` of the part core", []string{"published", "single", "cluster", "pod", "postgres"}, "the first three")
	flags.IntVar(&o.guess, "guess", 0, "the `users` at which the part core begins its first search")
	flags.IntVar(&o.users, "users", 0, "the part core measures so many `users`, and does not search for a limit")
	flags.StringVar(&o.profiles, "profiles", "", "a `folder` for each node's execution trace and its CPU and allocation profiles, taken under --users and in the part kill")
	flags.Float64Var(&o.quota, "quota", defaultQuota(runtime.NumCPU()), "the CPU quota of each node, in `cores`")
	flags.Float64Var(&o.redisQuota, "redis-quota", 0.1, "the CPU quota of each Redis master in the part redis, in `cores`")
	o.sizes = []int{1, 2, 3, 4}
	flags.Func("nodes", "the `sizes` of the clusters in the part nodes, separated by commas; other parts use the largest (default 1,2,3,4)", o.setSizes)
	flags.IntVar(&o.limit, "limit", 0, "the `users` that the largest cluster is known to hold; kill, restarts and overload then need no search, and the part nodes starts there")
	flags.IntVar(&o.rounds, "rounds", 5, "how often each figure is measured")
	flags.DurationVar(&o.duration, "duration", 10*time.Second, "the length of one step, which the part core doubles; below the archive's interval of 10s, a step may lack its writes")
	flags.IntVar(&o.crowdSize, "crowd", 100, "the `users` in the room of the part crowd")
	flags.IntVar(&o.boards, "boards", 100, "the boards that the part boards loads")
	flags.BoolVar(&o.module, "module", false, "users follow the room's pace, as the browser module does; otherwise they send every frame, as the published client does")
	flags.StringVar(&o.chart, "chart", "", "an SVG `file` in which the part nodes draws users against nodes")
	return func() error {
		cores := float64(runtime.NumCPU())
		return errors.Join(checkPaths(o), checkLimit(o), checkUsers(o), inRange("guess", o.guess, 0, maxUsers),
			inRange("rounds", o.rounds, 1, 15), inRange("duration", o.duration, time.Second, time.Minute),
			inRange("quota", o.quota, minQuota, cores), inRange("redis-quota", o.redisQuota, minQuota, 1),
			inRange("crowd", o.crowdSize, minUsers, 2000), inRange("boards", o.boards, 1, 1000))
	}
}

// defaultQuota gives four nodes half of the machine. Redis, Postgres and the users need most of the rest.
func defaultQuota(cores int) float64 {
	if cores < 8 {
		return max(0.25, float64(cores)/8)
	}
	return math.Floor(float64(cores) / 8)
}

func (o *options) setSizes(list string) error {
	const maxNodes = 32
	o.sizes = nil
	for text := range strings.SplitSeq(list, ",") {
		nodes, err := strconv.Atoi(text)
		if err != nil || nodes < 1 || nodes > maxNodes {
			return fmt.Errorf("%q is not a number from 1 to %d", text, maxNodes)
		}
		o.sizes = append(o.sizes, nodes)
	}
	slices.Sort(o.sizes)
	o.sizes = slices.Compact(o.sizes)
	return nil
}

func (o *options) largest() int { return o.sizes[len(o.sizes)-1] }

func checkLimit(o *options) error {
	switch {
	case o.largest() < 2 && (o.selects("kill") || o.selects("restarts")):
		return errors.New("--nodes: kill and restarts need two nodes or more; add a size, or leave them out with --only")
	case o.limit == 0:
		return nil
	}
	return inRange("limit", o.limit, replay.RoomSize, maxUsers)
}

func checkUsers(o *options) error {
	switch {
	case o.users == 0 && o.profiles != "" && !slices.Contains(o.only, "kill"):
		return errors.New("--profiles: needs --users, or --only kill")
	case o.users == 0:
		return nil
	case o.guess != 0:
		return errors.New("--guess: --users measures a fixed load, without a search; leave one of them out")
	case !o.selects("core"):
		return errors.New("--users: only the part core takes it; add that to --only")
	}
	return inRange("users", o.users, minUsers, maxUsers)
}

// checkPaths finds the mistakes that would otherwise show only after minutes of measuring.
func checkPaths(o *options) error {
	const hint = "under make, a relative path starts in the folder integration"
	if o.against != "" {
		if _, err := exec.LookPath(o.against); err != nil {
			return fmt.Errorf("--against: %w; %s", err, hint)
		}
	}
	if _, err := os.Stat(filepath.Dir(o.chart)); err != nil {
		return fmt.Errorf("--chart: %w; %s", err, hint)
	}
	if info, err := os.Stat(o.chart); err == nil && info.IsDir() {
		return fmt.Errorf("--chart: %s is a folder; name a file in it", o.chart)
	}
	return nil
}

// rig is what the parts of one run share.
type rig struct {
	*trial // of the current part

	cgroups *cgroups // nil if no part needs them, or the machine has none
	began   time.Time

	part     string
	builds   []build               // that take part in it
	postgres *storeserver.Database // nil until the part starts a cluster
	cores    coreSplit             // only in the part core
}

// runScale measures what servers hold on a core of their own or under a CPU quota, and how a cluster bears events.
func runScale(t *trial) {
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // the users' own collections would add to the tail
	if t.profiles != "" {
		folder, err := filepath.Abs(t.profiles) // under make, this process runs in another folder than its user
		t.check(err)
		t.check(os.MkdirAll(folder, 0o755))
		t.profiles = folder
	}
	client := "the published client"
	if t.module {
		client = "the browser module"
	}
	fmt.Printf("%s. The users behave as %s. A figure is the median of %s, with their range. Load of the machine before: %s.\n",
		describeMachine(), client, plural(t.rounds, "round"), loadAverage())
	r := &rig{trial: t, began: time.Now()}
	var cgroupsErr error
	if slices.ContainsFunc(scaleParts, func(p scalePart) bool { return p.hasQuotas && t.selects(p.name) }) {
		cgroupsErr = r.prepareQuotas()
		warn(cgroupsErr)
	}
	var failures []error
	for _, p := range scaleParts {
		if !t.selects(p.name) {
			continue
		}
		if p.hasQuotas && cgroupsErr != nil {
			failures = append(failures, fmt.Errorf("%s: left out, because it needs cgroups", p.name))
			continue
		}
		r.part, r.builds, r.postgres = p.name, []build{{"this build", t.weft}}, nil
		if t.against != "" && (p.compares || len(t.only) > 0) {
			r.builds = append(r.builds, build{filepath.Base(t.against), t.against})
		}
		// A part that fails does not keep the others from running.
		err := runTrial(t.ctx, r.options, func(part *trial) {
			r.trial = part
			p.measure(r)
		})
		t.check(t.ctx.Err())
		if err != nil {
			r.progress("failed: %v", err)
			failures = append(failures, fmt.Errorf("%s: %w", p.name, err))
		}
	}
	t.check(errors.Join(failures...))
}

func (r *rig) prepareQuotas() error {
	groups, err := openCgroups()
	if err != nil {
		return err
	}
	r.cgroups = groups
	r.cleanup(func() { warn(groups.close()) })
	period, _ := periodOf(r.quota)
	fmt.Printf("A node's quota is %g cores, in periods of %v. A step under a quota lasts %v.\n", r.quota, period, r.duration)
	return nil
}

func warn(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
	}
}

// progress goes to the standard error, so that the standard output has only the tables.
func (r *rig) progress(format string, args ...any) {
	elapsed := int(time.Since(r.began).Seconds())
	fmt.Fprintf(os.Stderr, "%2d:%02d %s: %s\n", elapsed/60, elapsed%60, r.part, fmt.Sprintf(format, args...))
}

// withEachBuild returns each setup once for each build, with the builds next to each other.
func (r *rig) withEachBuild(setups ...setup) (all []setup) {
	for _, s := range setups {
		for _, s.build = range r.builds {
			all = append(all, s)
		}
	}
	return all
}

// cluster returns a cluster of this build with the nodes' quota.
func (r *rig) cluster(nodes int) setup {
	return setup{build: r.builds[0], nodes: nodes, quota: r.quota}
}

// single returns one node of this build with a data folder.
func (r *rig) single() setup {
	s := r.cluster(1)
	s.isSingle = true
	return s
}

// alternate measures each setup on new servers in every round. The setups take turns, because a machine's speed drifts.
func alternate[R any](r *rig, setups []setup, measure func(*stage) R) []series[R] {
	all := collect(setups, func(s setup) series[R] { return series[R]{setup: s} })
	for round := range r.rounds {
		for n, s := range alternately(round, setups) {
			r.onStage(round, s, func(st *stage) { all[n].rounds = append(all[n].rounds, measure(st)) })
		}
	}
	return all
}
