//go:build !linux && !darwin

package wal

import "github.com/weftsync/weft/internal/storage/osfile"

func bootID() string { return "" }

func fileID(path string) string { return string(osfile.Identity(path)) }
