package format

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Oldest is the oldest version that this build reads. A checkpoint may be as old as its cluster, so
// Oldest can rise only after the old checkpoints have been rewritten.
const Oldest = 1

// OldestWritten is the oldest version that this build writes: that of the previous release. It shares a cluster only with
// nodes that read it.
const OldestWritten = 6

// Rules is the first version whose batches carry rules and roles.
const Rules = 3

// Packed is the first version whose checkpoints have binary slabs, and whose ring shares the partitions more evenly.
const Packed = 6

// Conditions is the first version whose batches may have conditional edits.
const Conditions = 7

// CheckInterval is how often a node checks which version to write.
const CheckInterval = time.Second

// UnknownError reports a version that this build cannot read.
type UnknownError struct{ Version int }

func (e *UnknownError) Error() string {
	return fmt.Sprintf("it has format version %d, and this build of Weft reads %s", e.Version, Known())
}

// Known says which versions this build reads.
func Known() string {
	if Oldest == Newest {
		return strconv.Itoa(Newest)
	}
	return fmt.Sprintf("%d to %d", Oldest, Newest)
}

// Check returns an [*UnknownError] if this build does not read a version.
func Check(version int) error {
	if version < Oldest || version > Newest {
		return &UnknownError{version}
	}
	return nil
}

var errNoHeader = errors.New("it does not begin with its format's version")

// Append appends the version header that starts an encoding.
func Append(b []byte, version int) []byte {
	return append(append(b, byte(version)), headerExtension(version)...)
}

// Cut removes the header that [Append] wrote. The error is an [*UnknownError] or reports a missing
// header.
func Cut(data []byte) (version int, rest []byte, err error) {
	if len(data) == 0 {
		return 0, nil, errNoHeader
	}
	version = int(data[0])
	if err := Check(version); err != nil {
		return version, nil, err
	}
	rest, ok := bytes.CutPrefix(data[1:], []byte(headerExtension(version)))
	if !ok {
		return version, nil, errNoHeader
	}
	return version, rest, nil
}

// Text returns the version header for data stored as text.
func Text(version int) string { return strconv.Itoa(version) + headerExtension(version) }

// Parse reads what [Text] returned, with the errors of [Cut].
func Parse(text string) (version int, err error) {
	digits := len(text) - len(strings.TrimLeft(text, "0123456789"))
	version, err = strconv.Atoi(text[:digits])
	if err != nil {
		return 0, errNoHeader
	}
	if err := Check(version); err != nil {
		return version, err
	}
	if text != Text(version) {
		return version, errNoHeader
	}
	return version, nil
}
