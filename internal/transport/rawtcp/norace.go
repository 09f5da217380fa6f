//go:build !race && linux && !386 && !s390x

package rawtcp

func raceWrite()       {}
func raceRead(uintptr) {}
