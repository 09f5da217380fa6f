//go:build !linux

package wal

import (
	"errors"
	"os"
)

func allocateBallast(string) (*os.File, error) { return nil, errors.ErrUnsupported }

func isDiskFull(string) bool { return false }
