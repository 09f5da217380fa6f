//go:build !linux

package wal

import (
	"errors"
	"os"
)

func openBallast(string) (*os.File, error) { return nil, errors.ErrUnsupported }

func allocate(*os.File, int64) error { return errors.ErrUnsupported }
