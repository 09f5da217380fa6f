package load

import "bytes"

// kind is a server message type that the load generator distinguishes.
type kind byte

const (
	kindOther kind = iota
	kindPatch
	kindAck
	kindSynced
	kindMismatch
)

var (
	typeField = []byte(`"type":"`)
	ackField  = []byte(`"messageId":"`)
	// correctionHead begins a change to the document that no client has made.
	correctionHead = []byte(`{"type":"patch","clientId":"","documentPatches"`)
	// tagField holds the planned send time in every generated patch. Servers forward patches byte
	// for byte, or with the same JSON numbers.
	tagField = []byte(`"sentAt":`)
)

// kindOf finds a message's type without decoding it. The first "type" member is the right one,
// because the load generator never writes such a field to a document.
func kindOf(message []byte) kind {
	_, name, _ := bytes.Cut(message, typeField)
	switch {
	case bytes.HasPrefix(name, []byte(`patch"`)):
		return kindPatch
	case bytes.HasPrefix(name, []byte(`ack"`)):
		return kindAck
	case bytes.HasPrefix(name, []byte(`synced"`)):
		return kindSynced
	case bytes.HasPrefix(name, []byte(`version-mismatch"`)):
		return kindMismatch
	}
	return kindOther
}

// tags appends every tag in message to dst. There is one for each patch that the message carries.
func tags(dst []int64, message []byte) []int64 {
	for {
		i := bytes.Index(message, tagField)
		if i < 0 {
			return dst
		}
		message = message[i+len(tagField):]
		if v, ok := number(message); ok {
			dst = append(dst, v)
		}
	}
}

// ackTag returns the tag of the patch that an ack answers; false if it answers a seeding patch.
func ackTag(message []byte) (int64, bool) {
	_, id, _ := bytes.Cut(message, ackField)
	return number(id)
}

// number reads the decimal digits at the start of b. It takes no sign, fraction or exponent: a tag
// is a whole number of nanoseconds below 2^53, which every JSON encoder writes in digits.
func number(b []byte) (int64, bool) {
	var v int64
	i := 0
	for ; i < len(b) && i < 18 && b[i] >= '0' && b[i] <= '9'; i++ {
		v = v*10 + int64(b[i]-'0')
	}
	return v, i > 0
}
