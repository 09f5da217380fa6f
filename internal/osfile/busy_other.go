//go:build !windows

package osfile

// WhenFree calls do. Only Windows refuses to open, rename or remove a file because it is in use.
func WhenFree(do func() error) error { return do() }
