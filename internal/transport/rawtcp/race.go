//go:build race && linux && !386 && !s390x

package rawtcp

import "syscall"

// The race detector knows that a write happens before the matching read only if both go through
// package syscall's wrappers. These no-op calls record that ordering.

func raceWrite()          { _, _ = syscall.Write(-1, nil) }
func raceRead(fd uintptr) { _, _ = syscall.Read(int(fd), nil) }
