package osfile

import (
	"errors"
	"time"

	"golang.org/x/sys/windows"
)

// WhenFree calls do, and repeats it for up to two seconds while it fails because a file is in use.
func WhenFree(do func() error) error {
	deadline := time.Now().Add(2 * time.Second)
	for wait := time.Millisecond; ; wait = min(2*wait, 50*time.Millisecond) {
		err := do()
		busy := errors.Is(err, windows.ERROR_SHARING_VIOLATION) || errors.Is(err, windows.ERROR_ACCESS_DENIED)
		if !busy || time.Now().After(deadline) {
			return err
		}
		time.Sleep(wait)
	}
}
