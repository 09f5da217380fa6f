// Package race keeps tests away from the race detector if it could find nothing new in them.
package race

import (
	"runtime/debug"
	"slices"
	"testing"
)

// Skip skips a long test under the race detector, which makes it ten times slower. The test has one goroutine, or
// shorter tests cover its goroutines. `make test` runs it without the detector.
func Skip(t testing.TB) {
	if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		t.Skip("runs only without the race detector")
	}
}
