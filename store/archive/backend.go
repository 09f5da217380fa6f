package archive

import (
	"context"
	"errors"
)

// Backend stores named objects. The packages folder, s3 and postgres each have one, and archivetest
// tests any. A key consists of lower-case letters, digits and "._-/". It has at most 900 bytes, at most
// 255 between slashes, and at most 220 after the last. No part is empty, "." or "..", and no key is a
// folder of another. The methods are safe for concurrent use, also by several processes.
type Backend interface {
	// Get returns an object and its tag. The error wraps [ErrNotFound] only if the location exists and
	// lacks the key, and [ErrTooLarge] if the object has more than most bytes.
	Get(ctx context.Context, key string, most int64) (body []byte, tag Tag, err error)
	// Put stores an object durably if the key now has the tag was, or does not exist if was is empty.
	// Otherwise the error wraps [ErrConflict]. After any other error, the object may have been stored.
	Put(ctx context.Context, key string, body []byte, was Tag) (Tag, error)
	// List returns the keys that start with prefix and sort after after, in bytewise order. It returns
	// fewer than limit only if there are no more.
	List(ctx context.Context, prefix, after string, limit int) ([]string, error)
	// Delete removes an object. A key that does not exist is no error.
	Delete(ctx context.Context, key string) error
}

// Tag identifies the content of an object. It is never empty, and differs when the content does.
type Tag string

// Errors of a [Backend].
var (
	ErrNotFound = errors.New("the object does not exist")
	ErrConflict = errors.New("the object was changed by someone else")
	ErrTooLarge = errors.New("the object is too large")
)
