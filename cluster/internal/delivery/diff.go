package delivery

import (
	"math"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/wire"
)

// DiffBundle returns the bundle that delivers a diff to an edge's waiting sessions. The zero frame
// means an empty diff.
func DiffBundle(partition int, epoch uint64, room string, sessions []string, frame wire.Frame) *replog.Bundle {
	b := &replog.Bundle{Partition: partition, Epoch: epoch}
	for _, session := range sessions {
		if ask := replog.QueryIDOf(session); ask != 0 {
			b.Outputs = append(b.Outputs, replog.Output{Room: room, Reply: &replog.Reply{QueryID: ask, Found: true, Document: frame.Text()}})
			continue
		}
		b.Outputs = append(b.Outputs, replog.Output{Room: room, To: session, Late: true, Frame: frame})
	}
	return b
}

// incomingDiff is a diff that an edge is receiving.
type incomingDiff struct {
	partition int
	epoch     uint64
	room      string
	sessions  []string
	length    int
	textLen   int    // 0 unless the diff is deflated
	text      []byte // begins with the space for a frame's header
	got       int
}

// parseDiff decodes a diff's header; see outDiff.
func parseDiff(data []byte, isDeflated bool) (*incomingDiff, error) {
	_, data, err := format.Cut(data)
	if err != nil {
		return nil, err
	}
	r := replog.NewReader(data)
	textLen := 0
	if isDeflated {
		textLen = r.Int()
	}
	d := &incomingDiff{textLen: textLen, length: r.Int(), partition: r.Int(), epoch: r.Uint(), room: string(r.Text())}
	for r.Err == nil && len(r.Data) > 0 {
		d.sessions = append(d.sessions, string(r.Text()))
	}
	if d.length > maxMultipartBytes || d.partition >= replog.Partitions {
		r.Fail("a diff is too long, or has no such partition")
	}
	if isDeflated && (d.length < wire.MinDeflatedLen || textLen > math.MaxInt32) {
		r.Fail("a deflated diff has an invalid length")
	}
	if r.Err == nil {
		d.text = wire.Begin(d.length)
	}
	return d, r.Err
}

// take adds a part, and returns the bundle after the last one.
func (d *incomingDiff) take(part []byte) *replog.Bundle {
	d.text = append(d.text, part...)
	if d.got += len(part); d.got < d.length {
		return nil
	}
	frame := wire.Frame{}
	if d.length > 0 {
		frame = wire.SealPayload(d.text, d.textLen)
	}
	return DiffBundle(d.partition, d.epoch, d.room, d.sessions, frame)
}
