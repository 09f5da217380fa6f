package redishealth

import (
	"context"
	"testing"
	"time"
)

func TestARoomThatStaysInRedisHoldsUpNoLaterOne(t *testing.T) {
	var o overdraft
	for _, isCold := range []bool{false, true, false} {
		r := &overdrawn{bytes: 10, since: time.Now(), isCold: func(context.Context) bool { return isCold }}
		r.answered.Store(true)
		o.rooms, o.bytes = append(o.rooms, r), o.bytes+r.bytes
	}
	if !o.shrinkTo(t.Context(), 20) {
		t.Error("a cold room still counts")
	}
	if o.shrinkTo(t.Context(), 10) {
		t.Error("a room that is still in Redis no longer counts")
	}
}
