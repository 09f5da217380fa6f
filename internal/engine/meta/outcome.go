package meta

import (
	"slices"
	"time"
)

// Restored is the outcome of a restore. It counts components.
type Restored struct {
	Timestamp int64 `json:"timestamp"` // of the document afterwards
	Created   int   `json:"created"`
	Changed   int   `json:"changed"`
	Deleted   int   `json:"deleted"`
	// Entities counts shapes. A shape is created with its first component, and deleted with its last.
	Entities Counts `json:"entities,omitzero"`
	// Revived means that the room had been deleted.
	Revived bool `json:"revived,omitempty"`
	// From and FromTime are the timestamp and the time of the state that was taken from the history.
	From     int64     `json:"from,omitempty"`
	FromTime time.Time `json:"fromTime,omitzero"`
}

// Counts says how many things were created, changed and deleted.
type Counts struct {
	Created int `json:"created"`
	Changed int `json:"changed"`
	Deleted int `json:"deleted"`
}

// Touch says what was done to a component. Several can be combined.
type Touch uint8

// The ways to touch a component.
const (
	TouchCreated Touch = 1 << iota
	TouchChanged
	TouchDeleted
)

// Add counts a component or an entity that was touched in this way. If it was created or deleted, it is not also changed.
func (t Touch) Add(to *Counts) {
	if t&TouchCreated != 0 {
		to.Created++
	}
	if t&TouchDeleted != 0 {
		to.Deleted++
	}
	if t == TouchChanged {
		to.Changed++
	}
}

// TouchOf says what happened to something that was touched, from whether it existed before and after.
func TouchOf(before, after bool) Touch {
	switch {
	case before && after:
		return TouchChanged
	case after:
		return TouchCreated
	case before:
		return TouchDeleted
	}
	return 0
}

// Scope says which changes a revert undoes, from the timestamp [Source.From] on.
type Scope struct {
	Subject string `json:"subject,omitempty"`
	Client  string `json:"client,omitempty"`
	Last    int64  `json:"last,omitempty"`   // the timestamp of the last of them
	Redoes  bool   `json:"redoes,omitempty"` // one of them is a restore or a revert
	// Authors takes the place of Subject and Client if there are several authors. The pointer keeps a Scope comparable.
	Authors *[]Scope `json:"authors,omitempty"`
}

// Names reports whether an author is among those of the scope.
func (s Scope) Names(by Author) bool {
	if s.Authors != nil {
		return slices.ContainsFunc(*s.Authors, func(one Scope) bool { return one.Names(by) })
	}
	return (s.Subject == "" || s.Subject == by.Subject || s.Subject == by.User) && (s.Client == "" || s.Client == by.Client)
}

// Source says where in the history a restore or a revert took its values from. A later revert needs that: if a
// restored shape is deleted again, the values do not show whether its creation or its restore was undone.
type Source struct {
	From int64 `json:"from"` // the earliest timestamp
	Scope
}
