package faults

import (
	"slices"
	"strconv"
	"strings"
)

// keysOfCommand returns the keys of a script or a stream command.
func keysOfCommand(words [][]byte) []string {
	word := func(i int) string {
		if i < len(words) {
			return string(words[i])
		}
		return ""
	}
	var keys []string
	switch strings.ToUpper(word(0)) {
	case "EVAL", "EVALSHA", "FCALL":
		n, _ := strconv.Atoi(word(2)) // 0 if not a number, which Redis rejects
		for i := 3; i < min(3+n, len(words)); i++ {
			keys = append(keys, word(i))
		}
	case "XADD":
		keys = append(keys, word(1))
	case "XREAD":
		for i := range words {
			if strings.EqualFold(word(i), "STREAMS") {
				rest := words[i+1:]
				for _, key := range rest[:len(rest)/2] {
					keys = append(keys, string(key))
				}
				break
			}
		}
	}
	return keys
}

// IsAppend reports whether a command appends to a partition's log: XADD, or the script whose first
// key is the log. Owners' scripts have a different first key.
func IsAppend(words [][]byte) bool {
	keys := keysOfCommand(words)
	return len(keys) > 0 && strings.HasSuffix(keys[0], ":log") && !IsLogRead(words)
}

// IsLogRead reports whether a command waits for new entries in partition logs.
func IsLogRead(words [][]byte) bool {
	return len(words) > 0 && strings.EqualFold(string(words[0]), "XREAD") &&
		slices.ContainsFunc(keysOfCommand(words), func(key string) bool { return strings.HasSuffix(key, ":log") })
}
