package driver

import "errors"

// ErrRedisShort is wrapped by a cluster's error for a request for which Redis has no space at the moment.
var ErrRedisShort = errors.New("the memory that Redis has left is reserved for clients' edits")
