package wire

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"testing"
)

func TestDeflatedFrameReadsLikeAPlainOne(t *testing.T) {
	for _, entries := range []int{1, 6000, 50_000} {
		var d Deflater
		b := append(AppendPatchHead(d.Begin(0), []byte(`""`)), `,"documentPatches":[`...)
		text := bytes.Clone(b[maxHeaderLen:])
		for n := range entries {
			entry := fmt.Appendf(nil, `{"shape%d":{"_exists":true}},`, n)
			if n == 7000 {
				entry = fmt.Appendf(nil, `{"long":{"x":%q}},`, bytes.Repeat([]byte("x"), 3*DeflatePiece))
			}
			b, text = d.Spill(append(b, entry...)), append(text, entry...)
		}
		f, plain := d.Seal(append(b, "{}]}"...)), NewFrame(append(text, "{}]}"...))
		if IsDeflated(AsSent(f)) != (entries > 1) || entries > 1 && len(AsSent(f)) > plain.Len()/4 {
			t.Errorf("%d entries are sent as %d of %d bytes", entries, len(AsSent(f)), plain.Len())
		}
		payload, textLen := Payload(f)
		for _, f := range []Frame{f, SealPayload(append(Begin(0), payload...), textLen)} {
			if !bytes.Equal(f.Text(), plain.Text()) || !bytes.Equal(f.Wire(), plain.Wire()) || f.Len() != plain.Len() || f.Kind() != FrameAnswer {
				t.Errorf("%d entries read as %.80s, of kind %d", entries, f.Text(), f.Kind())
			}
		}
	}
}

// The sizes lie on both sides of what the pooled buffer holds.
func TestDeflatedFrameOutlastsLaterOnes(t *testing.T) {
	var frames []Frame
	var texts [][]byte
	for entries := 2000; entries <= 8000; entries += 250 {
		var d Deflater
		b := d.Begin(entries * 100)
		var text []byte
		for n := range entries {
			entry := fmt.Appendf(nil, `"%x",`, sha256.Sum256(fmt.Append(nil, entries, n)))
			b, text = d.Spill(append(b, entry...)), append(text, entry...)
		}
		frames, texts = append(frames, d.Seal(b)), append(texts, text)
	}
	for n, f := range frames {
		if !bytes.Equal(f.Text(), texts[n]) {
			t.Errorf("the frame of %d bytes has changed", len(texts[n]))
		}
	}
}
