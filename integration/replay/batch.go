package replay

import (
	"bytes"
	"slices"
	"time"
)

// batch is the steps that go into one message. Unlike the browser module, it keeps every step of an edit, with its stamp.
type batch struct {
	document, presence [][]byte
	urgent             bool // it has more than moves of the cursor
	endsInMove         bool
}

func (b *batch) add(x step, ids newIDs, due time.Duration) {
	document, presence := x.patches(ids, due)
	if len(document) > 0 {
		b.document = append(b.document, document)
	}
	if len(presence) > 0 {
		if b.endsInMove && !x.creates {
			b.presence = b.presence[:len(b.presence)-1]
		}
		b.presence = append(b.presence, presence)
		b.endsInMove = !x.creates
	}
	b.urgent = b.urgent || !x.isMove()
}

func (b *batch) isEmpty() bool { return len(b.document)+len(b.presence) == 0 }

func (b *batch) message(id string) []byte {
	list := func(head string, patches [][]byte) []byte {
		if len(patches) == 0 {
			return nil
		}
		return slices.Concat([]byte(head), bytes.Join(patches, []byte(",")), []byte("]"))
	}
	return slices.Concat([]byte(`{"type":"patch","messageId":"`+id+`"`), list(documentList, b.document), list(presenceList, b.presence), []byte("}"))
}
