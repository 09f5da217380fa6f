package driver

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/wire"
)

// countingSession counts the messages that it is handed.
type countingSession struct {
	InboundSession
	handled atomic.Int32
}

func (s *countingSession) Handle(*wire.Message, time.Time) bool {
	s.handled.Add(1)
	return true
}

func (*countingSession) Describe() (room, session, client string) { return "r", "s", "c" }

// blockedCPU returns a CPU that runs one job at a time, and none until release is called.
func blockedCPU(t *testing.T) (cpu *flow.CPU, release func()) {
	cpu = &flow.CPU{Admit: func(r flow.Running) bool { return r.All == 0 }}
	if err := cpu.Acquire(t.Context(), flow.Job{}); err != nil {
		t.Fatal(err)
	}
	return cpu, func() { cpu.Release(flow.Job{}) }
}

// Short messages still get CPU time, however many long ones are waiting to be parsed.
func TestLongMessagesDoNotStarveShortOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cpu, release := blockedCPU(t)
		in := NewInbound(t.Context(), InboundConfig{CPU: cpu})
		receive := func(s InboundSession, size int) {
			in.Receive(s, new(Intake), fmt.Appendf(nil, `{"type":"patch","messageId":"m","documentPatches":[{"k":{"t":%q}}]}`, strings.Repeat("x", size)))
		}
		var long, short countingSession
		go receive(&long, 20<<10)
		synctest.Wait()
		if receive(&short, 1); short.handled.Load() != 1 || long.handled.Load() != 0 {
			t.Error("only the message of 20 KiB should wait for its turn")
		}
		release()
		synctest.Wait()
		if long.handled.Load() != 1 {
			t.Error("its turn never came")
		}
	})
}
