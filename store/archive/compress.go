package archive

import (
	"bytes"
	"errors"
	"io"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// window is how far back the compression looks.
const window = 2 << 20

// compressor makes zstd frames with checksums. It starts no goroutines.
type compressor struct {
	level zstd.EncoderLevel
	idle  sync.Pool
}

var (
	quickly    = compressor{level: zstd.SpeedFastest} // for what is soon replaced
	thoroughly = compressor{level: zstd.SpeedDefault}
)

// compress also returns the size of the content.
func (c *compressor) compress(content io.WriterTo) (body []byte, size int64, err error) {
	e, ok := c.idle.Get().(*zstd.Encoder)
	if !ok {
		e, err = zstd.NewWriter(nil, zstd.WithEncoderLevel(c.level), zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(window),
			zstd.WithLowerEncoderMem(true), zstd.WithEncoderCRC(true), zstd.WithZeroFrames(true))
		if err != nil {
			return nil, 0, err
		}
	}
	var out bytes.Buffer
	e.Reset(&out)
	size, err = content.WriteTo(e)
	err = errors.Join(err, e.Close())
	e.Reset(nil)
	c.idle.Put(e)
	return out.Bytes(), size, err
}

var errChecksum = errors.New("it is cut short or its checksum is wrong")

// expand returns the content of a frame, unless that has more than most bytes.
func expand(body []byte, most int64) ([]byte, error) {
	var h zstd.Header
	if h.Decode(body) != nil || !h.HasCheckSum {
		return nil, errors.New("it is not a zstd frame with a checksum")
	}
	d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(uint64(max(most, window))))
	if err != nil {
		return nil, err
	}
	defer d.Close()
	const usualRatio = 16
	content, err := d.DecodeAll(body, make([]byte, 0, min(most, usualRatio*int64(len(body)))))
	switch {
	case errors.Is(err, zstd.ErrDecoderSizeExceeded) || errors.Is(err, zstd.ErrWindowSizeExceeded) || int64(len(content)) > most:
		return nil, ErrTooLarge
	case err != nil:
		return nil, errChecksum
	}
	return content, nil
}
