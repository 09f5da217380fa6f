package main

import (
	"fmt"
	"math"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/integration/replay"
)

type build struct{ name, weft string }

// setup names what is measured.
type setup struct {
	build       build
	nodes       int
	isSingle    bool // the node has a data folder, and no Redis
	isPublished bool // the node is the published server
	spares      int  // further nodes, which are not started
	masters     int  // of a Redis Cluster; 0 for a plain Redis

	quota, redisQuota float64 // of each node and each Redis, in cores, or noQuota
	hasOwnCore        bool    // the nodes share one core, on which nothing else runs
	hasTwoThreads     bool    // GOMAXPROCS is 2 on that core, as under a container's quota
	logsInPostgres    bool    // a single node has its log and its archive there
	routing           routing

	empty      bool // rooms start without a board
	notes      bool // see [replay.Manner]
	crowd      int  // if not 0, rooms have so many users, who only move their cursors
	presenters int  // if not 0, only so many of a room do that
}

func (s setup) isCluster() bool { return !s.isSingle && !s.isPublished }

func (s setup) usesPostgres() bool { return s.isCluster() || s.logsInPostgres }

func plural(count int, noun string) string {
	if count == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", count, noun)
}

// name says what tells the setup from the others in a table, apart from its build.
func (s setup) name() string {
	switch {
	case s.isPublished:
		return "the published server"
	case s.hasTwoThreads:
		return "a single node with GOMAXPROCS=2"
	case s.logsInPostgres:
		return "a single node with Postgres"
	case s.isSingle:
		return "a single node with a data folder"
	case s.redisQuota != noQuota:
		return plural(max(1, s.masters), "master")
	case s.presenters > 0:
		return fmt.Sprintf("%d of %d cursors moving", s.presenters, s.crowd)
	case s.routing != spreadOverNodes:
		return plural(s.nodes, "node") + ", " + string(s.routing)
	case s.empty:
		return plural(s.nodes, "node") + ", empty rooms"
	}
	return plural(s.nodes, "node")
}

func (s setup) String() string { return s.name() + ", " + s.build.name }

// stage is running servers with a crowd of users. The servers have their quotas except while users and boards are added,
// which is then quicker, and does not leave the nodes behind.
type stage struct {
	*trial
	setup    setup
	progress func(format string, args ...any)
	nodes    []*local.Node
	spares   []*local.Node
	redis    []*local.Redis
	quotas   map[cgroup]float64
	cores    coreSplit                // the zero value, unless the setup has its own core
	serverOf func(room string) string // nil if the users are spread over the nodes
	round    int
	crowd    *replay.Crowd
	size     int
}

// onStage runs a measurement on new servers.
func (r *rig) onStage(round int, s setup, measure func(*stage)) {
	if s.usesPostgres() && r.postgres == nil {
		r.postgres = startPostgres(r.trial)
	}
	r.run(s.String(), func(t *trial) {
		st := &stage{trial: t, setup: s, round: round, quotas: map[cgroup]float64{}}
		if s.hasOwnCore {
			st.cores = r.cores
		}
		st.progress = func(format string, args ...any) {
			r.progress("round %d of %d, %v: %s", round+1, r.rounds, s, fmt.Sprintf(format, args...))
		}
		st.startServers(r.cgroups, r.productionArgs(t, s))
		var err error
		st.crowd, err = replay.NewCrowd(t.ctx, replay.Manner{
			Servers: urlsOf(st.nodes), ServerOf: st.serverOf, Token: studentToken, Module: t.module, Compress: true, Board: !s.empty, Notes: s.notes,
			Revisits: s.crowd == 0, RoomSize: s.crowd, OnlyCursor: s.crowd > 0, Presenters: s.presenters,
		})
		t.check(err)
		t.cleanup(st.crowd.Close)
		t.cleanup(func() {
			warn(st.setQuotas(false))
			for _, node := range slices.Concat(st.nodes, st.spares) {
				node.Kill() // a drain would only take time
			}
		})
		measure(st)
	})
}

func (s *stage) startServers(groups *cgroups, args []string) {
	prepare := func(p *local.Program) { s.confine(groups, p) }
	if s.setup.isSingle && s.setup.hasOwnCore {
		// By default, a node saves a minute after a change, and so most steps would have no save.
		args = append(args, "--save-interval", s.stepLength().String())
	}
	if !s.setup.isCluster() {
		node := server{name: "node", weft: s.setup.build.weft, args: args}.newNode(s.trial, s.tempDir())
		prepare(&node.Program)
		s.start(node)
		s.nodes = []*local.Node{node}
		return
	}
	c := s.startClusterWith(local.Config{
		Weft: s.setup.build.weft, Nodes: s.setup.nodes, Spares: s.setup.spares, Masters: s.setup.masters, Args: args, Prepare: prepare,
	})
	c.settle()
	s.nodes, s.spares, s.redis = c.Nodes, c.Spares, c.RedisServers()
	s.serverOf = s.setup.routing.on(c)
	if s.setup.redisQuota != noQuota {
		// The child that rewrites the append-only file would share the quota. On a real server, it has a core of its own.
		for _, master := range s.redis {
			s.check(s.dialRedis(master).ConfigSet(s.ctx, "auto-aof-rewrite-percentage", "0").Err())
		}
	}
}

// confine has a server start on the reserved core, or in a cgroup of its own if it is to have a quota.
func (s *stage) confine(groups *cgroups, p *local.Program) {
	quota := s.setup.quota
	if strings.HasPrefix(p.Name, "redis") {
		quota = s.setup.redisQuota
	} else if s.setup.hasOwnCore {
		p.Launcher = s.cores.launcher()
	}
	if s.setup.hasTwoThreads {
		p.Env = append(p.Env, "GOMAXPROCS=2")
	}
	if quota == noQuota {
		return
	}
	group, err := groups.create()
	s.check(err)
	s.cleanup(func() { warn(group.remove()) })
	s.quotas[group] = quota
	p.Launcher = group.launcher()
	// This is what Go chooses under the quota. Left to itself, it would choose more whenever the quota is lifted.
	p.Env = append(p.Env, fmt.Sprint("GOMAXPROCS=", min(max(2, int(math.Ceil(quota))), runtime.NumCPU())))
}

func (s *stage) setQuotas(apply bool) error {
	for group, quota := range s.quotas {
		if !apply {
			quota = noQuota
		}
		if err := group.setQuota(quota); err != nil {
			return fmt.Errorf("set a CPU quota: %w", err)
		}
	}
	return nil
}

func urlsOf(nodes []*local.Node) []string {
	return collect(nodes, func(n *local.Node) string { return "ws://" + n.Addr })
}

// fill uploads and saves the boards that so many users and idle pages still lack, so that no step includes their first saves.
func (s *stage) fill(users, idlePages int) (rooms []string) {
	s.check(s.setQuotas(false))
	rooms, err := s.crowd.Fill(users, idlePages)
	s.check(err)
	if len(rooms) == 0 {
		return nil
	}
	if s.setup.isPublished {
		s.sleep(publishedSaveInterval)
	} else {
		s.parallel(len(rooms), 16, func(n int) { s.save(rooms[n]) })
	}
	s.progress("uploaded %s", plural(len(rooms), "board"))
	return rooms
}

// save returns once a room is saved and archived, which otherwise takes up to a minute. The API has no call only for that,
// but it does so before it confirms that the room has no bans.
func (s *stage) save(room string) {
	request, err := http.NewRequestWithContext(s.ctx, http.MethodDelete, "http://"+s.nodes[0].Admin+"/v1/rooms/"+room+"/bans", nil)
	s.check(err)
	answer, err := http.DefaultClient.Do(request)
	s.check(err)
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusNoContent {
		s.failf("save %s: status %d", room, answer.StatusCode)
	}
}

// paceDelay is how long the nodes get to adapt their pace to a new load.
const paceDelay = 3 * time.Second

// stepLength is longer on a whole core, where a few stalls decide the p99.
func (s *stage) stepLength() time.Duration {
	if s.setup.hasOwnCore {
		return 2 * s.duration
	}
	return s.duration
}

// resize changes the number of users.
func (s *stage) resize(users int) {
	s.fill(users, 0)
	if s.size == 0 && !s.setup.empty {
		s.rampUp(users)
	}
	s.check(s.crowd.Resize(users))
	s.size = users
	s.check(s.setQuotas(true))
	s.sleep(paceDelay)
}

// rampUp lets the first users begin one after another, for ten seconds by default. If they began together, a server would save all boards at once.
func (s *stage) rampUp(users int) {
	const groups = 50
	for n := 1; n < groups; n++ {
		s.check(s.crowd.Resize(users * n / groups))
		s.sleep(s.duration / groups)
	}
}
