package format

import (
	"bytes"
	"errors"
	"io"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// window is how many bytes back the compression looks for matches.
const window = 2 << 20

// Compressor makes zstd frames with checksums. It starts no goroutines.
type Compressor struct {
	level zstd.EncoderLevel
	idle  sync.Pool
}

// Fast compresses objects that are soon replaced, such as heads. Compact compresses immutable objects.
var (
	Fast    = Compressor{level: zstd.SpeedFastest}
	Compact = Compressor{level: zstd.SpeedDefault}
)

// Compress returns the frame, and the size of the content before compression.
func (c *Compressor) Compress(content io.WriterTo) (body []byte, size int64, err error) {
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

// Decompress returns the content of a frame, or [ErrTooLarge] if the content has more than limit bytes.
func Decompress(body []byte, limit int64) ([]byte, error) {
	const usualRatio = 16
	return decompress(body, limit, min(limit, usualRatio*int64(len(body))))
}

// DecompressObject is [Decompress] for content whose size is on record. A buffer that grows would take five times that size.
func DecompressObject(body []byte, size int64) ([]byte, error) {
	const slack, maxRatio = 64, 1 << 16 // the decoder copies in whole words; a wrong record must not allocate gigabytes
	return decompress(body, size, max(0, min(size, MaxObject, maxRatio*int64(len(body))))+slack)
}

func decompress(body []byte, limit, capacity int64) ([]byte, error) {
	var h zstd.Header
	if h.Decode(body) != nil || !h.HasCheckSum {
		return nil, errors.New("it is not a zstd frame with a checksum")
	}
	d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(uint64(max(limit, window))))
	if err != nil {
		return nil, err
	}
	defer d.Close()
	content, err := d.DecodeAll(body, make([]byte, 0, capacity))
	switch {
	case errors.Is(err, zstd.ErrDecoderSizeExceeded) || errors.Is(err, zstd.ErrWindowSizeExceeded) || int64(len(content)) > limit:
		return nil, ErrTooLarge
	case err != nil:
		return nil, ErrChecksum
	}
	return content, nil
}
