//go:build unix

package store

import "syscall"

// carefully opens a file without following a symbolic link, and without waiting for the other end
// of a pipe.
const carefully = syscall.O_NOFOLLOW | syscall.O_NONBLOCK
