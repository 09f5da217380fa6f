//go:build !unix

package store

// identity is nil: this system offers no way to tell a folder from its copy.
func identity(string) []byte { return nil }
