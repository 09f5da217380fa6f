package archive

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"reflect"
	"strconv"
	"strings"

	"github.com/weftsync/weft/room"
)

// recordSum identifies a room's record. It is empty if the record is.
func recordSum(s *room.Snapshot) string {
	text := s.WithoutNotices().Record()
	if len(text) <= len("{}") {
		return ""
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:16])
}

// sameDocument reports whether two snapshots have the same timestamps and values.
func sameDocument(a, b *room.Snapshot) bool {
	if a.Timestamp() != b.Timestamp() {
		return false
	}
	if a, err := a.WithExtras(b.Extras()); err == nil && bytes.Equal(textSum(a), textSum(b)) {
		return true
	}
	// The order of keys and fields means nothing, and an earlier release may have changed it.
	var docs [2]struct {
		State, Timestamps map[string]map[string]json.RawMessage
	}
	for i, s := range []*room.Snapshot{a, b} {
		if text, err := s.MarshalJSON(); err != nil || json.Unmarshal(text, &docs[i]) != nil {
			return false
		}
	}
	return reflect.DeepEqual(docs[0], docs[1])
}

func textSum(s *room.Snapshot) []byte {
	h := sha256.New()
	_, _ = s.WriteTo(h) // a hash never fails
	return h.Sum(nil)
}

// ahead reports whether the head has something that a state of the room lacks.
func (h *head) ahead(s *room.Snapshot, at Place) bool {
	return !s.Follows(h.Timestamp) || s.Erased() < h.Erased ||
		s.Timestamp() == h.Timestamp && at.Born == h.Born && later(h.Position, at.Position) && recordSum(s) != h.Record
}

// later compares two positions of the form "ms-seq". Any other text counts as zero.
func later(a, b string) bool {
	parse := func(position string) (ms, seq uint64) {
		first, second, _ := strings.Cut(position, "-")
		ms, _ = strconv.ParseUint(first, 10, 64)
		seq, _ = strconv.ParseUint(second, 10, 64)
		return ms, seq
	}
	aMS, aSeq := parse(a)
	bMS, bSeq := parse(b)
	return aMS > bMS || aMS == bMS && aSeq > bSeq
}
