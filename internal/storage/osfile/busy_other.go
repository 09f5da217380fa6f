//go:build !windows

package osfile

import "os"

// WhenFree calls do. Only Windows refuses to open, rename or remove a file because it is in use.
func WhenFree(do func() error) error { return do() }

func remove(root *os.Root, name string) error { return root.Remove(name) }
