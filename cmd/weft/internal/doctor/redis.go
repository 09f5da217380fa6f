package doctor

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/weftsync/weft/cluster"
)

const (
	// slowRedis is a latency that users notice, since every edit waits for Redis. At deadRedis,
	// leases are at risk.
	slowRedis = 10 * time.Millisecond
	deadRedis = 300 * time.Millisecond
	// maxClockSkew is the clock skew at which tokens expire noticeably early or late.
	maxClockSkew = 2 * time.Second
)

func (c Config) redis(ctx context.Context) (all []Finding) {
	if c.Redis == nil {
		return skipped("redis", "no Redis was given", "for a cluster, set --redis-url or WEFT_REDIS_URL, or name the server's file with --config")
	}
	servers, err := cluster.Examine(ctx, c.Redis)
	if err != nil {
		return []Finding{findingFrom("redis", Error, "", err.Error())}
	}
	if c.Redis.TLSConfig != nil && c.Redis.TLSConfig.InsecureSkipVerify {
		all = append(all, Finding{Check: "redis certificate", Level: Warning, Text: "it is not verified, so whoever can intercept the connection can read it",
			Todo: "if you can get its CA, replace --redis-tls-skip-verify with --redis-ca-file"})
	}
	for _, s := range servers {
		all = append(all, findingsOf(s)...)
		if s.Latency == 0 { // it is the wrong kind of server
			continue
		}
		all = append(all, latency(s), clock(s), memory(s), connections(s))
	}
	return all
}

// unreported is the finding for a check whose figures Redis does not report.
func unreported(check string, s cluster.Examined) Finding {
	f := skipped(check, "Redis does not report its use and its limit", "look them up in your provider's console")[0]
	f.At = s.Address
	return f
}

// findingsOf converts the cluster's remarks on a server to findings, and adds the checks that passed.
func findingsOf(s cluster.Examined) (all []Finding) {
	persistence := "Redis keeps an append-only file"
	if s.Info["aof_enabled"] != "1" {
		persistence = "appendonly needs no change, or cannot be set here; on a managed service, turn on persistence or a replica in its console"
	}
	for _, about := range []struct{ name, well string }{
		{"kind", ""}, {"version", "it is " + s.Info["redis_version"]}, {"policy", "Redis evicts nothing when it is full"}, {"persistence", persistence},
	} {
		at := slices.IndexFunc(s.Remarks, func(r cluster.Remark) bool { return r.About == about.name })
		if at < 0 {
			if about.well != "" {
				all = append(all, Finding{Check: "redis " + about.name, At: s.Address, Text: about.well})
			}
			continue
		}
		r := s.Remarks[at]
		all = append(all, remarkFinding(r, s.Address))
		if r.Unfit && r.About != "policy" {
			break // the remaining checks did not run
		}
	}
	return all
}

func latency(s cluster.Examined) Finding {
	f := Finding{Check: "redis latency", At: s.Address, Text: fmt.Sprintf("a command takes %s", s.Latency.Round(10*time.Microsecond)), Metric: "redis_latency_seconds", Value: s.Latency.Seconds()}
	if s.Latency >= slowRedis {
		f.Level, f.Todo = Warning, "every edit waits for Redis: run it close to the nodes, and check its CPU, its disk and SLOWLOG GET"
	}
	if s.Latency >= deadRedis {
		f.Level = Error
	}
	return f
}

func clock(s cluster.Examined) Finding {
	f := Finding{Check: "clock", At: s.Address, Text: fmt.Sprintf("Redis's clock and this machine's are %s apart", s.Ahead.Abs().Round(time.Millisecond)), Metric: "clock_offset_seconds", Value: s.Ahead.Seconds()}
	if s.Ahead.Abs() > maxClockSkew+s.Latency {
		f.Level, f.Todo = Warning, "sync both clocks with NTP, because token expiry depends on them"
	}
	return f
}

// memory checks how close a server is to full. Weft stops accepting edits when an eighth is left,
// or 256 MiB if that is less.
func memory(s cluster.Examined) Finding {
	number := func(name string) int64 {
		n, _ := strconv.ParseInt(s.Info[name], 10, 64)
		return n
	}
	used, maximum, limit := number("used_memory"), number("maxmemory"), "maxmemory"
	if maximum == 0 {
		maximum, limit = number("total_system_memory"), "the machine's memory, since maxmemory is not set"
	}
	if used == 0 || maximum == 0 {
		return unreported("redis memory", s)
	}
	free := max(0, maximum-used)
	f := Finding{Check: "redis memory", At: s.Address, Metric: "redis_memory_free_bytes", Value: float64(free),
		Text: fmt.Sprintf("%s of %s used; the limit is %s", humanize.IBytes(uint64(used)), humanize.IBytes(uint64(maximum)), limit)}
	reserve := min(maximum/8, 256<<20)
	switch {
	case free <= reserve:
		f.Level, f.Todo = Error, "edits are not being accepted: raise maxmemory, or remove other data from Redis"
	case free <= 2*reserve:
		f.Level, f.Todo = Warning, "edits will soon stop being accepted: raise maxmemory, or remove other data from Redis"
	}
	return f
}

// connections checks whether a server has room for another node.
func connections(s cluster.Examined) Finding {
	open, err1 := strconv.Atoi(s.Info["connected_clients"])
	maximum, err2 := strconv.Atoi(s.Info["maxclients"])
	if err1 != nil || err2 != nil {
		return unreported("redis connections", s)
	}
	free := max(0, maximum-open+1) // one is the doctor's
	f := Finding{Check: "redis connections", At: s.Address, Metric: "redis_connections_free", Value: float64(free),
		Text: fmt.Sprintf("%d of %d in use; the limit is maxclients", open, maximum)}
	if free < cluster.MinRedisConnections {
		f.Level, f.Todo = Warning, fmt.Sprintf("another node needs %d: raise the limit or choose a larger plan, close other clients, or lower redis-max-connections", cluster.MinRedisConnections)
	}
	return f
}

// layout reports what an earlier release has left in Redis.
func (c Config) layout(ctx context.Context) (all []Finding) {
	if c.Redis == nil {
		return nil
	}
	remarks, _ := cluster.ExamineLayout(ctx, c.Redis, c.Prefix) // the Redis check reports an error
	for _, r := range remarks {
		all = append(all, remarkFinding(r, ""))
	}
	return all
}

// nodes reports the live nodes in Redis.
func (c Config) nodes(ctx context.Context) []Finding {
	if c.Redis == nil {
		return nil
	}
	names, err := cluster.Living(ctx, c.Redis, c.Prefix)
	if err != nil {
		return nil // the Redis check reports this
	}
	f := Finding{Check: "nodes", Text: "no live nodes in this Redis", Metric: "nodes", Value: float64(len(names))}
	if len(names) > 0 {
		f.Text = fmt.Sprintf("%d live: %s", len(names), strings.Join(names[:min(len(names), 10)], ", "))
	}
	return []Finding{f}
}

func remarkFinding(r cluster.Remark, at string) Finding {
	level := Warning
	if r.Unfit {
		level = Error
	}
	return findingFrom("redis "+r.About, level, at, "Redis "+r.Text)
}
