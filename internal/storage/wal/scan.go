package wal

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
)

// condition says whether a segment holds anything but valid records.
type condition int

const (
	segmentIntact  condition = iota
	segmentTorn              // only its last record is unfinished, as after a kill
	segmentDamaged           // it has other invalid bytes
)

// scanResult is what a scan has learned about a segment.
type scanResult struct {
	size      int // in bytes
	condition condition
	// Unless the segment is intact, offset is the first place that holds no valid record, and reason says why.
	offset int
	reason string
}

// scan visits the valid records of a segment, including those that follow damage.
func scan(data []byte, visit func(record)) scanResult {
	result := scanResult{size: len(data)}
	for at := 0; at < len(data); {
		if r, ok := parseRecord(data[at:]); ok {
			visit(r)
			at += len(r.raw)
			if result.condition == segmentTorn { // the invalid bytes were not the end after all
				result.condition = segmentDamaged
			}
			continue
		}
		if result.condition == segmentIntact {
			result.condition = conditionOf(data[at:])
			result.offset = at
			result.reason = whyInvalid(data[at:])
		}
		next := bytes.Index(data[at+1:], []byte(magic))
		if next < 0 {
			break
		}
		at += 1 + next
	}
	return result
}

// conditionOf judges the rest of a segment, from its first invalid byte on.
func conditionOf(rest []byte) condition {
	rest = bytes.TrimRight(rest, "\x00") // after a power cut, a file may end in zeros
	beginsLikeRecord := bytes.HasPrefix([]byte(magic), rest[:min(len(rest), len(magic))])
	if beginsLikeRecord && recordLen(rest) > int64(len(rest)) {
		return segmentTorn
	}
	return segmentDamaged
}

// intact returns the valid records of a segment that keep selects, or all of them if keep is nil.
func intact(data []byte, keep func(record) bool) (kept []byte) {
	scan(data, func(r record) {
		if keep == nil || keep(r) {
			kept = append(kept, r.raw...)
		}
	})
	return kept
}

// scanSegment is [scan] for a stored segment. A missing segment counts as empty. visit must copy what it keeps.
func scanSegment(ctx context.Context, from Segments, number int64, visit func(record)) (scanResult, error) {
	if _, inFiles := from.(*Folder); !inFiles {
		data, err := from.Read(ctx, number)
		return scan(data, visit), err
	}
	path := from.Name(number)
	if err := checkRegular(path); err != nil {
		return scanResult{}, err
	}
	file, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return scanResult{}, nil
	}
	if err != nil {
		return scanResult{}, err
	}
	defer file.Close() //nolint:errcheck // it was only read
	return scanStream(file, visit)
}

const streamBuffer = 256 << 10

// scanStream is [scan] with few records in memory at a time. Only what follows invalid bytes is read whole.
func scanStream(from io.Reader, visit func(record)) (scanResult, error) {
	var result scanResult
	consumed := 0
	records := bufio.NewScanner(from)
	records.Buffer(make([]byte, streamBuffer), math.MaxInt)
	records.Split(func(data []byte, atEnd bool) (int, []byte, error) {
		if r, ok := parseRecord(data); ok {
			visit(r)
			return len(r.raw), r.raw, nil
		}
		if !atEnd || len(data) == 0 {
			return 0, nil, nil // asks for more data, if there is any
		}
		result = scan(data, visit)
		result.offset += consumed
		return len(data), data, nil
	})
	for records.Scan() {
		consumed += len(records.Bytes())
	}
	result.size = consumed
	return result, records.Err()
}
