package apiv1

import "time"

// Export is a page of what a backup must read.
type Export struct {
	Items    []string `json:"items" nullable:"false" doc:"Room ids, sorted bytewise. Nothing may be stored for some of them."`
	Next     *string  `json:"next" doc:"Pass this as the after parameter to get the next page; null if this is the last."`
	Unlisted []string `json:"unlisted,omitempty" doc:"On the first page: files in the data folder that look like rooms but cannot be listed."`
	Revoked  bool     `json:"revoked,omitempty" doc:"On the first page: whether there are revocations."`
}

// Room describes a room.
type Room struct {
	ID         string     `json:"id"`
	Timestamp  int64      `json:"timestamp" doc:"The document's timestamp; it grows with every change."`
	Keys       int        `json:"keys" doc:"Components, without deleted ones."`
	Bytes      int        `json:"bytes" doc:"The approximate size of its document."`
	Sessions   int        `json:"sessions" doc:"Connected now."`
	LastChange *time.Time `json:"lastChange" doc:"When its document was changed last; null if that is not known."`
	Owner      string     `json:"owner" doc:"The name of the node that owns it."`
	Damaged    bool       `json:"damaged,omitempty" doc:"Only in the list: the room is damaged in its storage or in Redis, and nothing else is known of it. See docs/recovery.md."`
	Deleted    bool       `json:"deleted,omitempty" doc:"Only in a list with deleted=true: the room was deleted or erased."`

	At *Point `json:"at,omitempty" doc:"Only for a copy of an earlier moment: the state of the original that was taken."`
	Repairs
}

// Copy says where a room is copied to.
type Copy struct {
	To      string  `json:"to" doc:"The id of the new room."`
	At      Moment  `json:"at,omitempty" doc:"The moment to copy: a timestamp of the room, or an RFC 3339 time. Default: now."`
	Version *string `json:"version,omitempty" doc:"Instead of at: the id or the name of a version."`
}

// List is a page of a list.
type List[T any] struct {
	Items []T     `json:"items" nullable:"false"`
	Next  *string `json:"next" doc:"Pass this as the after parameter to get the next page; null if this is the last."`
}

// Usage is what some rooms use together.
type Usage struct {
	Rooms         int   `json:"rooms" doc:"Without deleted ones."`
	Sessions      int   `json:"sessions" doc:"Connected now."`
	DocumentBytes int64 `json:"documentBytes" doc:"The approximate size of the documents."`
	FileBytes     int64 `json:"fileBytes" doc:"The size of the files, including those that deleted rooms still keep."`
	HistoryBytes  int64 `json:"historyBytes" doc:"The compressed size of the snapshots, changes and versions in the archive, including those of deleted rooms; 0 without an archive."`
}

// MaxRoomMemory is a header of the refusal of a request that can never fit into a node's memory. It tells `weft import`
// which documents the node can hold if they come in parts: a room may take that many bytes while it is read again, and
// a third of them otherwise.
const MaxRoomMemory = "Weft-Max-Room-Memory"
