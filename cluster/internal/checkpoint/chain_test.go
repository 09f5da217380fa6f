package checkpoint

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/schema"
)

// linkChecker accepts every fenced script, and checks which link it requires.
type linkChecker struct {
	redis.Scripter
	t *testing.T
}

func (c linkChecker) EvalSha(_ context.Context, _ string, _ []string, args ...any) *redis.Cmd {
	runtime.Gosched() // lets other writes queue up
	if required, link := args[2], args[3].(uint64); required != fmt.Sprint(link-1) {
		c.t.Errorf("link %d requires link %v", link, required)
	}
	return redis.NewCmdResult(1, nil)
}

// A write that required an older link would succeed after Redis lost the one in between, and the
// loss would never be noticed.
func TestWriteRequiresTheLinkItWaitedFor(t *testing.T) {
	f, script := Fence{Chain: &Chain{}}, schema.Fenced("")
	var writes sync.WaitGroup
	for range 20 {
		writes.Go(func() { f.Run(t.Context(), linkChecker{t: t}, "weft", script, nil) })
	}
	writes.Wait()
}
