package driver

import "errors"

// ErrRedisShort is wrapped by a cluster's error for a request that has waited in vain for idle rooms to leave Redis.
var ErrRedisShort = errors.New("the memory that Redis has left is reserved for clients' edits, until idle rooms have gone cold")
