package server

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/weftsync/weft/internal/text/shorttext"
)

// newQueuedLogger returns the server's logger, which never blocks on its reader. queue.close
// flushes the remaining lines.
func newQueuedLogger(w io.Writer, level, format string) (log *slog.Logger, queue *logQueue) {
	queue = newLogQueue(w, func(dropped int64) []byte {
		var line bytes.Buffer
		newLogger(&line, level, format).Error("log lines were dropped because the log was not read fast enough", "count", dropped)
		return line.Bytes()
	})
	return newLogger(queue, level, format), queue
}

// newLogger returns a logger that writes synchronously.
func newLogger(w io.Writer, level, format string) *slog.Logger {
	var l slog.Level
	_ = l.UnmarshalText([]byte(level)) // already validated
	options := &slog.HandlerOptions{Level: l, ReplaceAttr: shorten}
	if format == "json" {
		return slog.New(slog.NewJSONHandler(w, options))
	}
	return slog.New(slog.NewTextHandler(w, options))
}

// maxLogged limits each logged string, in bytes. An error may quote whatever a client sent.
const maxLogged = 1000

// shorten truncates long values, except stack traces, which clients do not control.
func shorten(_ []string, a slog.Attr) slog.Attr {
	if a.Key == stackKey {
		return a
	}
	switch v := a.Value; v.Kind() {
	case slog.KindString:
		a.Value = slog.StringValue(shorttext.Truncate(v.String(), maxLogged))
	case slog.KindAny:
		if err, ok := v.Any().(error); ok {
			a.Value = slog.StringValue(shorttext.Elide(err.Error(), maxLogged))
		}
	}
	return a
}

// httpErrorLog returns a logger for net/http's free-text errors.
func httpErrorLog(to *slog.Logger) *log.Logger {
	return log.New(&httpErrors{log: to, some: rate.Sometimes{First: 5, Interval: time.Second}}, "", 0)
}

// httpErrors logs the first line of each message up to the first question mark, so that a quoted
// request URL cannot leak its token. After the first few messages it logs one per second, with a
// count.
type httpErrors struct {
	log   *slog.Logger
	some  rate.Sometimes
	count atomic.Int64 // messages since the last one logged
}

func (h *httpErrors) Write(text []byte) (int, error) {
	h.count.Add(1)
	h.some.Do(func() {
		line, _, _ := strings.Cut(string(text), "\n")
		line, _, _ = strings.Cut(line, "?")
		h.log.Warn("HTTP connection error", "text", line, "count", h.count.Swap(0))
	})
	return len(text), nil
}

// redisLog takes the Redis client's messages, one for every attempt on every connection. The
// cluster reports the overall problem itself, once.
type redisLog struct{ log *slog.Logger }

func (r redisLog) Printf(ctx context.Context, format string, args ...any) {
	r.log.DebugContext(ctx, "message from the Redis client", "text", fmt.Sprintf(format, args...))
}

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
	// logFlushTimeout is how long shutdown waits for the log to be flushed.
	logFlushTimeout = time.Second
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

// close flushes the queue, waiting at most logFlushTimeout.
func (q *logQueue) close() {
	q.stop.Do(func() { close(q.quit) })
	select {
	case <-q.ended:
	case <-time.After(logFlushTimeout): // the reader is stalled
	}
}
