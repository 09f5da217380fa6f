package format

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/weftsync/weft/internal/wire/varint"
)

// The size limits, in bytes, of the objects that all rooms share.
const MaxLeaseRecord, MaxMetadata, MaxNote = 64 << 10, 64 << 20, 4 << 10

// LeaseRecord identifies a location as an archive, and names the holder of the lease to write its rooms. Messages and
// the documentation call this object the marker.
type LeaseRecord struct {
	ID      string `json:"id"`
	Format  int    `json:"format"`
	Cluster string `json:"cluster,omitempty"`
	Holder  Holder `json:"holder,omitzero"`
	// ClusterToken replaces Holder.Token for a cluster. The field is separate because a node of release 0.3 rewrites a
	// record whose Holder has anything besides the kind "cluster".
	ClusterToken string `json:"clusterToken,omitempty"`
	// Term rises with each new holder and each detected rollback, so a lower term reveals a rollback.
	Term int64 `json:"term,omitempty"`
	// WentBack is the time at which a holder last detected a rollback of the store. A head that was saved before that
	// time may lack changes that clients have seen.
	WentBack int64 `json:"wentBack,omitempty"`
	// Log is where the last single node kept its write-ahead log, or empty. Releases before 0.6 drop it.
	Log string `json:"log,omitempty"`
	// Unfinished is set until the first copy into the location has all rooms.
	Unfinished bool   `json:"unfinished,omitempty"`
	Write      string `json:"write"` // a random value, so that every write gets a new tag
}

// The values of [Holder.Kind].
const KindCluster, KindNode = "cluster", "node"

// Holder is the single node or the cluster that holds the lease, or held it last.
type Holder struct {
	Kind  string `json:"kind,omitempty"` // empty in a new, released or copied archive
	Name  string `json:"name,omitempty"`
	Token string `json:"token,omitempty"`
	Born  string `json:"born,omitempty"` // the incarnation, which changes after every unclean stop
}

// Token identifies the current holder. It is empty if nobody holds the lease, as after a clean stop.
func (rec *LeaseRecord) Token() string {
	if rec.Holder.Kind == KindCluster {
		return rec.ClusterToken
	}
	return rec.Holder.Token
}

// Settled reports whether the last holder is known to be a single node that has stopped cleanly.
func (rec *LeaseRecord) Settled() bool { return rec.Holder.Kind == KindNode && rec.Holder.Token == "" }

// EncodeMetadata encodes the metadata entries in the order of their names.
func EncodeMetadata(entries map[string]string) (content []byte) {
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		content = varint.AppendSignedText(varint.AppendSignedText(content, name), entries[name])
	}
	return content
}

// ParseMetadata is the inverse of [EncodeMetadata].
func ParseMetadata(content []byte) (map[string]string, error) {
	entries := map[string]string{}
	for r := varint.NewReader(content); len(r.Data) > 0; {
		name, text := r.SignedText(), r.SignedText()
		if r.Err != nil {
			return nil, errors.New("it is not a list of names and texts")
		}
		entries[string(name)] = string(text)
	}
	return entries, nil
}

// NotePrefix returns the key prefix of the erasure notes written at t. The prefixes sort by time.
func NotePrefix(t time.Time) string { return fmt.Sprintf("%s%012d", ErasedPrefix, t.Unix()) }

// EncodeNote encodes the note that a room was erased at a timestamp.
func EncodeNote(id string, erased int64) []byte {
	return varint.AppendSignedText(binary.AppendVarint(nil, erased), id)
}

// ParseNote is the inverse of [EncodeNote].
func ParseNote(content []byte) (id string, erased int64, ok bool) {
	r := varint.NewReader(content)
	erased, id = r.Number(), string(r.SignedText())
	return id, erased, r.Err == nil
}
