package redishealth

import (
	"cmp"
	"context"
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/observe/journal"
)

// HeadroomConfig configures a [Headroom]. All fields but StalledAfter are required.
type HeadroomConfig struct {
	Appending redis.UniversalClient // writes the logs
	Control   redis.UniversalClient // polls Redis
	Keys      schema.Keys
	Logger    *slog.Logger
	Journal   *journal.Journal
	// Nodes returns the number of nodes that append.
	Nodes func() int
	// WantedAnywhere returns the largest [Headroom.Wanted] among the nodes.
	WantedAnywhere func() int64
	// CanCool reports whether idle rooms can leave Redis at the moment.
	CanCool func() bool
	// FreeSpace is called repeatedly while a Redis is full.
	FreeSpace func()
	// Restore is called when a Redis that could evict keys no longer can. There is no way to know
	// what it evicted.
	Restore func()
	// MasterReplaced is called with the address of a Redis Cluster node that is no longer a master.
	MasterReplaced func(addr string)
	// StalledAfter is how long appends must fail before new clients should be sent elsewhere. The
	// default, 30 s, is longer than a failover takes.
	StalledAfter time.Duration
}

// Headroom watches each Redis to which this node appends. It is safe for concurrent use.
type Headroom struct {
	HeadroomConfig
	pollNow        chan struct{}
	wantedAnywhere atomic.Int64 // as of the last poll

	mu      sync.Mutex         // acquired before any lock of a Server
	servers map[string]*Server // by address in a Redis Cluster; otherwise the only key is ""
}

const (
	pollInterval     = time.Second
	fullPollInterval = 250 * time.Millisecond
	minPollInterval  = 20 * time.Millisecond
	// 1/reservePart of maxmemory, up to maxReserve, is reserved for writes other than appends.
	reservePart = 8
	maxReserve  = 256 << 20
)

func reserveOf(limit int64) int64 { return min(limit/reservePart, maxReserve) }

// NewHeadroom returns a Headroom. Call Run to start polling.
func NewHeadroom(c HeadroomConfig) *Headroom {
	c.StalledAfter = cmp.Or(c.StalledAfter, 30*time.Second)
	return &Headroom{HeadroomConfig: c, pollNow: make(chan struct{}, 1), servers: map[string]*Server{}}
}

// Of returns the server that holds a partition.
func (h *Headroom) Of(ctx context.Context, partition int) *Server {
	address := ""
	if c, ok := h.Appending.(*redis.ClusterClient); ok {
		if master, err := c.MasterForKey(ctx, h.Keys.Log(partition)); err == nil {
			address = master.Options().Addr
		}
	}
	return h.server(address)
}

func (h *Headroom) server(address string) *Server {
	h.mu.Lock()
	defer h.mu.Unlock()
	s := h.servers[address]
	if s == nil {
		s = &Server{h: h, Address: address, overdraft: overdraft{turn: flow.NewSemaphore(1)}}
		s.left.Store(math.MaxInt64)
		h.servers[address] = s
	}
	return s
}

// PollSoon makes [Headroom.Run] poll without waiting for its interval, as after memory has been freed.
func (h *Headroom) PollSoon() { flow.Wake(h.pollNow) }

// Run polls the remaining memory until ctx is done.
func (h *Headroom) Run(ctx context.Context) {
	for {
		h.pollAll(ctx)
		h.wantedAnywhere.Store(h.WantedAnywhere())
		interval := pollInterval
		if len(h.Full()) > 0 {
			h.FreeSpace()
			interval = fullPollInterval
		}
		if !flow.Sleep(ctx, minPollInterval, nil) || !flow.Sleep(ctx, interval, h.pollNow) {
			return
		}
	}
}

func (h *Headroom) pollAll(ctx context.Context) {
	switch c := h.Control.(type) {
	case *redis.ClusterClient:
		var mu sync.Mutex
		var masters []string
		err := c.ForEachMaster(ctx, func(ctx context.Context, master *redis.Client) error {
			address := master.Options().Addr
			mu.Lock()
			masters = append(masters, address)
			mu.Unlock()
			h.poll(ctx, master, h.server(address))
			return nil
		})
		if err != nil {
			return
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		for address := range h.servers {
			if !slices.Contains(masters, address) {
				delete(h.servers, address)
				h.MasterReplaced(address)
			}
		}
	case *redis.Client:
		h.poll(ctx, c, h.server(""))
	}
}

// poll polls one server. If the server is unreachable, its state is unchanged. If it hides its limit,
// only a refused write shows that it is full, and only a probe that it has space again.
func (h *Headroom) poll(ctx context.Context, c *redis.Client, s *Server) {
	spent, measured := s.spent.Load(), s.measured.Swap(nil)
	text, err := c.Info(ctx, "memory").Result()
	if isUnanswered(err) {
		return
	}
	info := redisx.ParseInfo(text)
	s.setPolicy(info["maxmemory_policy"])
	used, limit := redisx.Memory(info)
	s.mu.Lock()
	s.used, s.max = used, limit
	s.updateUsageLocked(measured)
	s.spent.Add(-spent)
	s.mu.Unlock()
	left := int64(math.MaxInt64)
	if limit > 0 {
		left = fullAt(limit) - used
	}
	s.left.Store(max(0, left) / int64(4*max(1, h.Nodes()))) // other nodes' appends, and their results, need memory too
	full := left <= 0 || h.stillRefuses(ctx, s)
	if full {
		s.refusals.note(time.Now(), errFull)
	} else {
		s.refusals.hasSpace()
	}
	s.setFull(full)
}

// probeValue is as large as a batch, because Redis counts a command's own bytes when it decides to refuse it.
var probeValue = make([]byte, 128<<10)

// stillRefuses reports whether a server that has refused a write would refuse another. The probe stores nothing. Its key
// is in the slot of the refused write, since one address may lead to several shards.
func (h *Headroom) stillRefuses(ctx context.Context, s *Server) bool {
	partition := s.refusedAt.Load()
	if partition == nil {
		return false
	}
	err := h.Control.SetXX(ctx, h.Keys.Probe(*partition), probeValue, 0).Err()
	if isUnanswered(err) || redisx.IsFull(err) {
		return true
	}
	return !s.refusedAt.CompareAndSwap(partition, nil) // another write may have been refused meanwhile
}

// Full returns a message, with advice, for each server that is full.
func (h *Headroom) Full() []string {
	return h.each(func(s *Server) string {
		if !s.full.Load() {
			return ""
		}
		return "is full, so nothing is acknowledged: " + s.advice()
	})
}

// Evicting returns a message, with advice, for each server that may evict rooms.
func (h *Headroom) Evicting() []string {
	return h.each(func(s *Server) string { return s.evicts })
}

// each lists the problem, if any, that problemOf finds with each server.
func (h *Headroom) each(problemOf func(*Server) string) (list []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.servers {
		s.mu.Lock()
		if what := problemOf(s); what != "" {
			list = append(list, s.name()+" "+what)
		}
		s.mu.Unlock()
	}
	slices.Sort(list)
	return list
}
