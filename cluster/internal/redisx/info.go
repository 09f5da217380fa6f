package redisx

import (
	"strconv"
	"strings"
)

// ParseInfo parses an INFO reply.
func ParseInfo(text string) map[string]string {
	info := map[string]string{}
	for line := range strings.SplitSeq(text, "\n") {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), ":"); ok {
			info[name] = value
		}
	}
	return info
}

// Memory returns, from an INFO reply, the bytes that count against maxmemory, and maxmemory itself
// (0 if unset).
func Memory(info map[string]string) (used, limit int64) {
	number := func(name string) int64 {
		n, _ := strconv.ParseInt(info[name], 10, 64)
		return n
	}
	return number("used_memory") - number("mem_not_counted_for_evict"), number("maxmemory")
}

// Evicts describes what is wrong with a maxmemory-policy and how to fix it. It returns "" if a full
// Redis refuses writes instead of evicting keys.
//
// The volatile policies are no exception. They evict keys that expire, and a large message is such a
// key until it is in the log, as is the stream that carries a node's outputs.
func Evicts(policy string) string {
	if policy == "noeviction" {
		return ""
	}
	victims := "rooms"
	if strings.HasPrefix(policy, "volatile-") {
		victims = "large edits and updates on their way between nodes"
	}
	return "has the maxmemory-policy " + policy + ", which evicts " + victims + " when memory is full: set it to noeviction. " +
		"On a rented Redis, use the provider's settings: on ElastiCache a parameter group of your own, since the default one cannot be changed. " +
		"On your own, set it in the configuration and by CONFIG SET maxmemory-policy noeviction"
}

// IsFull reports whether Redis refused a command, inside or outside a script, because it is full.
func IsFull(err error) bool {
	return err != nil && strings.Contains(err.Error(), "OOM command not allowed")
}
