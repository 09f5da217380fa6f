package redisx

import (
	"cmp"
	"context"
	"errors"
	"net"
	"strconv"

	"github.com/redis/go-redis/v9"
)

// With cluster-preferred-endpoint-type unknown-endpoint, the nodes of a Redis Cluster name each
// other by port alone. A client is to use the host that it already knows, usually a load balancer.

// onHost makes dial use host for an address without one, such as that of a redirect.
func onHost(host string, dial dialFunc) dialFunc {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		if name, port, err := net.SplitHostPort(addr); err == nil && isUnknown(name) {
			addr = net.JoinHostPort(host, port)
		}
		return dial(ctx, network, addr)
	}
}

// isUnknown also accepts the name of a node that should announce a host name and has none.
func isUnknown(host string) bool { return host == "" || host == "?" }

func hostOf(addr string) string {
	host, _, _ := net.SplitHostPort(addr)
	return host
}

// slotsOnHost is a hook for one Redis Cluster node. It reads the slot map in place of the library,
// which fails on a node without a host. It also keeps the library from using CLUSTER SHARDS, which lists
// masters without slots, such as a dead one after a failover. So ForEachMaster visits only masters that have slots.
type slotsOnHost struct{ host string }

func (slotsOnHost) DialHook(next redis.DialHook) redis.DialHook { return next }

func (slotsOnHost) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

func (s slotsOnHost) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		if _, ok := cmd.(*redis.ClusterShardsCmd); ok {
			// After an error, the library sends CLUSTER SLOTS. If that fails too, it reports this error, which must
			// therefore be the real one.
			return cmp.Or(next(ctx, redis.NewSliceCmd(ctx, "cluster", "slots")), errors.ErrUnsupported)
		}
		slots, ok := cmd.(*redis.ClusterSlotsCmd)
		if !ok {
			return next(ctx, cmd)
		}
		raw := redis.NewSliceCmd(ctx, cmd.Args()...)
		if err := next(ctx, raw); err != nil {
			return err
		}
		list, err := s.parse(raw.Val())
		slots.SetVal(list)
		return err
	}
}

var errBadSlots = errors.New("the reply to CLUSTER SLOTS is malformed")

// parse reads ranges of the form [first, last, [host, port, …], …].
func (s slotsOnHost) parse(reply []any) (list []redis.ClusterSlot, err error) {
	for _, item := range reply {
		fields, _ := item.([]any)
		if len(fields) < 2 {
			return nil, errBadSlots
		}
		first, _ := fields[0].(int64)
		last, _ := fields[1].(int64)
		slot := redis.ClusterSlot{Start: int(first), End: int(last)}
		for _, item := range fields[2:] {
			node, _ := item.([]any)
			if len(node) < 2 {
				return nil, errBadSlots
			}
			host, _ := node[0].(string)
			if isUnknown(host) {
				host = s.host
			}
			port, _ := node[1].(string) // some proxies send a text
			if number, ok := node[1].(int64); ok {
				port = strconv.FormatInt(number, 10)
			}
			slot.Nodes = append(slot.Nodes, redis.ClusterNode{Addr: net.JoinHostPort(host, port)})
		}
		list = append(list, slot)
	}
	return list, nil
}
