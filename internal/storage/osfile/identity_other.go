//go:build !unix

package osfile

// Identity is nil: this system offers no way to tell a folder from its copy.
func Identity(string) []byte { return nil }
