package cluster

import (
	"context"
	"sync"

	"github.com/redis/go-redis/v9"
)

// held is a hook that keeps matching commands from reaching Redis until they are released.
type held struct {
	is      func(redis.Cmder) bool
	refused error         // error for held commands; if nil, they block
	reached chan struct{} // closed at the first matching command
	free    chan struct{}
	passed  chan error // receives the result of each released command; may be nil
	once    sync.Once
	freeing sync.Once
}

func holdCommands(is func(redis.Cmder) bool) *held {
	return &held{is: is, reached: make(chan struct{}), free: make(chan struct{})}
}

func (*held) DialHook(next redis.DialHook) redis.DialHook { return next }
func (*held) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

func (h *held) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		if h.is(cmd) {
			h.once.Do(func() { close(h.reached) })
			if h.refused != nil {
				select {
				case <-h.free:
				default:
					return h.refused
				}
			}
			select {
			case <-h.free:
			case <-ctx.Done():
				return ctx.Err()
			}
			if h.passed != nil {
				err := next(ctx, cmd)
				h.passed <- err
				return err
			}
		}
		return next(ctx, cmd)
	}
}

// release releases the held commands. It is idempotent.
func (h *held) release() { h.freeing.Do(func() { close(h.free) }) }
