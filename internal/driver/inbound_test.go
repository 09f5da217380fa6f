package driver

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/room/protocol"
)

// countingSession counts the messages that it is handed.
type countingSession struct {
	InboundSession
	handled atomic.Int32
}

func (s *countingSession) Handle(*protocol.Message, time.Time) bool {
	s.handled.Add(1)
	return true
}

// Short messages still get CPU time, however many long ones are waiting to be parsed.
func TestLongMessagesTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := NewInbound(t.Context(), InboundConfig{})
		receive := func(s InboundSession, size int) {
			in.Receive(s, new(Intake), fmt.Appendf(nil, `{"type":"patch","messageId":"m","documentPatches":[{"k":{"t":%q}}]}`, strings.Repeat("x", size)))
		}
		for range cap(in.parsing) {
			in.parsing <- struct{}{}
		}
		var long, short countingSession
		go receive(&long, 20<<10)
		synctest.Wait()
		if receive(&short, 1); short.handled.Load() != 1 || long.handled.Load() != 0 {
			t.Error("only the message of 20 KiB should wait for its turn")
		}
		for range cap(in.parsing) {
			<-in.parsing
		}
		synctest.Wait()
		if long.handled.Load() != 1 {
			t.Error("its turn never came")
		}
	})
}
