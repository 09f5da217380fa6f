//go:build !unix

package server

// MaxFiles returns 0: the system has no limit on file descriptors.
func MaxFiles() int { return 0 }
