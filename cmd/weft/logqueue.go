package main

import (
	"bytes"
	"io"
	"sync"
	"sync/atomic"
	"time"
)

// logQueue writes log lines in the background, so that a slow, stalled or closed standard error
// cannot block weft. Lines that arrive while it is full are dropped and counted. It is safe for
// concurrent use.
type logQueue struct {
	to            io.Writer
	lines         chan []byte
	size          atomic.Int64               // bytes in lines
	dropped       atomic.Int64               // total
	formatDropped func(dropped int64) []byte // formats the line that reports dropped lines

	stop  sync.Once
	quit  chan struct{}
	ended chan struct{}
}

const (
	logQueueLines = 4096
	logQueueBytes = 4 << 20
	// lastWords is how long shutdown waits for the log to be flushed.
	lastWords = time.Second
)

func newLogQueue(to io.Writer, formatDropped func(dropped int64) []byte) *logQueue {
	q := &logQueue{to: to, formatDropped: formatDropped, lines: make(chan []byte, logQueueLines), quit: make(chan struct{}), ended: make(chan struct{})}
	go q.write()
	return q
}

// Write queues a line. It never waits, and never fails.
func (q *logQueue) Write(line []byte) (int, error) {
	n := int64(len(line))
	if q.size.Add(n) <= logQueueBytes {
		select {
		case q.lines <- bytes.Clone(line):
			return len(line), nil
		default:
		}
	}
	q.size.Add(-n)
	q.dropped.Add(1)
	return len(line), nil
}

func (q *logQueue) write() {
	defer close(q.ended)
	reported := int64(0)
	put := func(line []byte) {
		_, _ = q.to.Write(line) // a reader that is gone does not need the line
		q.size.Add(-int64(len(line)))
		if n := q.dropped.Load(); n > reported {
			_, _ = q.to.Write(q.formatDropped(n - reported))
			reported = n
		}
	}
	for {
		select {
		case line := <-q.lines:
			put(line)
		case <-q.quit:
			if len(q.lines) == 0 {
				return
			}
		}
	}
}

// close flushes the queue, waiting at most lastWords.
func (q *logQueue) close() {
	q.stop.Do(func() { close(q.quit) })
	select {
	case <-q.ended:
	case <-time.After(lastWords): // the reader is stalled
	}
}
