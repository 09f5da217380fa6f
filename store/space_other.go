//go:build !(darwin || linux || windows)

package store

// spaceIn is not supported on this platform: see File.
func spaceIn(string) (free, all int64) { return 0, 0 }
