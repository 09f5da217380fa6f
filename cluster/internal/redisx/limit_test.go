package redisx

import "testing"

func TestPoolsAddUpToTheLimit(t *testing.T) {
	for conns := MinConns; conns < 100; conns++ {
		s := divide(conns)
		if sum := s.renewing + s.appending + s.control + s.emitting + s.storing + s.reading; sum != conns || s.reading <= blockingReads {
			t.Errorf("%d connections are divided into %+v", conns, s)
		}
	}
}
