package engine

import (
	"bytes"
	"encoding/json"
)

// Selection says which changes a revert undoes, beginning with the one at [Past.From].
type Selection struct {
	Subject string `json:"subject,omitempty"`
	Client  string `json:"client,omitempty"`
	Last    int64  `json:"last,omitempty"`   // the timestamp of the last of them
	Redoes  bool   `json:"redoes,omitempty"` // one of them is a restore or a revert
}

// source says where in the history a restore or a revert took its values from. Values alone do not tell:
// when a shape that was brought back goes again, either its creation is undone, or the bringing back.
type source struct {
	From int64 `json:"from"` // see [Past.From]
	Selection
}

// Stored changes have no field for a source. It follows the flips, behind a number of entries that no
// change has, so that release 0.3 can read and copy it.
const sourceInFlips = "\xfe\xff\xff\xff\xff\xff\xff\xff\xff\x01"

// cite gives the event's further steps the source of their request.
func (h *history) cite(p *Past) {
	if h != nil {
		text, _ := json.Marshal(source{p.From, p.Undoes}) // strings and numbers cannot fail
		h.next.Flips = append([]byte(sourceInFlips), text...)
	}
}

// source returns nil for an edit, a restore from a document, and whatever release 0.3 has recorded.
func (c *Change) source() *source {
	_, text, found := bytes.Cut(c.Flips, []byte(sourceInFlips))
	if s := new(source); found && json.Unmarshal(text, s) == nil {
		return s
	}
	return nil
}

// selects reports whether a revert was to undo any of a layer's writes.
func (s *source) selects(l *layer) bool {
	by := l.by.Author
	return l.last >= s.From && l.first <= s.Last &&
		(s.Subject == "" || s.Subject == by.Subject || s.Subject == by.User) && (s.Client == "" || s.Client == by.Client)
}
