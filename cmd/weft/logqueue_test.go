package main

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// stuckWriter is a log destination that blocks until it is resumed.
type stuckWriter struct {
	goesOn chan struct{}
	to     *logLines
}

func (w *stuckWriter) Write(b []byte) (int, error) {
	<-w.goesOn
	return w.to.Write(b)
}

func TestLogNeverBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &stuckWriter{make(chan struct{}), newLogLines()}
		log, queue := newQueuedLogger(out, "info", "json")
		const more = 100
		for range logQueueLines + 1 + more { // one more is being written
			log.Info("x")
			synctest.Wait()
		}
		if n := queue.dropped.Load(); n != more {
			t.Errorf("dropped %d lines, want %d", n, more)
		}
		began := time.Now()
		queue.close()
		if took := time.Since(began); took != lastWords {
			t.Errorf("closing took %v", took)
		}
		close(out.goesOn)
		<-queue.ended
		text := out.to.String()
		if strings.Count(text, `"msg":"x"`) != logQueueLines+1 || strings.Count(text, "were dropped") != 1 || !strings.Contains(text, `"count":100`) {
			t.Errorf("%d lines, %.300s", strings.Count(text, "\n"), text)
		}
	})
}

type goneReader struct{}

func (goneReader) Write([]byte) (int, error) { return 0, errors.New("broken pipe") }

func TestLogWithoutAReader(t *testing.T) {
	log, queue := newQueuedLogger(goneReader{}, "info", "text")
	log.Info("x")
	if _, err := queue.Write(make([]byte, logQueueBytes+1)); err != nil {
		t.Error(err)
	}
	queue.close()
	if n := queue.dropped.Load(); n != 1 { // the line that is too long for the queue
		t.Errorf("dropped %d lines", n)
	}
}

func TestClickable(t *testing.T) {
	for address, want := range map[string]string{
		"[::]:8080": "http://localhost:8080/", "0.0.0.0:80": "http://localhost:80/", "127.0.0.1:1": "http://127.0.0.1:1/", "[::1]:1": "http://[::1]:1/",
	} {
		if got := clickable(address); got != want {
			t.Errorf("%s: %s", address, got)
		}
	}
}
