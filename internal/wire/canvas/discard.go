package canvas

import (
	"bytes"
	"context"
	"io"
	"runtime"
)

// DiscardUntil reads up to and including a message of the given type, and returns the number of
// bytes read. It neither buffers nor parses: with a large document, that would cost a measuring
// process more than it costs the server. It relies on Weft writing the type first.
func (c *Conn) DiscardUntil(ctx context.Context, kind string) (size int, err error) {
	want := []byte(`{"type":"` + kind + `"`)
	for {
		_, r, err := c.Reader(ctx)
		if err != nil {
			return size, err
		}
		head, err := io.ReadAll(io.LimitReader(r, int64(len(want))))
		if err != nil {
			return size, err
		}
		rest, err := io.Copy(yieldingWriter{}, r)
		size += len(head) + int(rest)
		if err != nil || bytes.Equal(head, want) {
			return size, err
		}
	}
}

// yieldingWriter discards its input and yields to other clients. Otherwise every client that reads a lot
// would delay the measuring clients by ten milliseconds.
type yieldingWriter struct{}

func (yieldingWriter) Write(b []byte) (int, error) {
	runtime.Gosched()
	return len(b), nil
}
