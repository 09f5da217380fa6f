//go:build !(darwin || linux || windows)

package osfile

// Space is not supported on this platform.
func Space(string) (free, all int64) { return 0, 0 }
