package meta

import (
	"crypto/sha256"
	"encoding/binary"
)

// TabKey returns the [Receipt.Tab] of a subject's tab. A client names its tab as it likes, so the hash must resist a search
// for a name with the key of another subject's tab. Between sessions without subjects, the secrecy of the name protects a receipt.
func TabKey(subject string, tab []byte) int64 {
	text := binary.AppendUvarint(make([]byte, 0, 128), uint64(len(subject)))
	text = append(append(text, subject...), tab...)
	sum := sha256.Sum256(text)
	return int64(binary.BigEndian.Uint64(sum[:]) % (1 << 53))
}
