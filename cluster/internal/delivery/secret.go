package delivery

import (
	"context"
	"crypto/rand"
	"sync"
	"time"

	"github.com/weftsync/weft/cluster/internal/nodeenv"
)

// secret seals the links. It is shared by all nodes that can read Redis.
type secret struct {
	env *nodeenv.Env

	sync.Mutex
	text []byte
	at   time.Time // when it was read
}

// read returns the secret, fetching it from Redis at most once a second.
func (s *secret) read(ctx context.Context) ([]byte, error) {
	s.Lock()
	defer s.Unlock()
	if time.Since(s.at) < time.Second {
		return s.text, nil
	}
	mine := rand.Text() + rand.Text()
	pipe := s.env.Control.Pipeline()
	pipe.SetNX(ctx, s.env.Keys.Secret(), mine, 0)
	text := pipe.Get(ctx, s.env.Keys.Secret())
	_, _ = pipe.Exec(ctx) // a full Redis may refuse the SetNX
	if err := text.Err(); err != nil {
		return nil, err
	}
	s.text, s.at = []byte(text.Val()), time.Now()
	return s.text, nil
}
