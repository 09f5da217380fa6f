package apiv1

import "time"

// File describes a file of a room.
type File struct {
	ID      string    `json:"id"`
	Size    int64     `json:"size" doc:"In bytes."`
	Type    string    `json:"type" doc:"The media type that its bytes show, or application/octet-stream."`
	SHA256  string    `json:"sha256" doc:"In hexadecimal. Empty in a list if the file is too damaged to tell."`
	Created time.Time `json:"created" doc:"When this storage got it."`
}

// PrunedFiles is the result of removing a room's unused files.
type PrunedFiles struct {
	Removed []File `json:"removed" nullable:"false"`
	Kept    int    `json:"kept"`
	InUse   bool   `json:"inUse" doc:"All files were kept, because the room has sessions, and no history says what their undo needs."`
}
