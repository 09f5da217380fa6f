package apiv1

import (
	"encoding/json"
	"time"
)

// Changes is what has changed in a document.
type Changes struct {
	Since           int64   `json:"since" doc:"As in the request, or 0 if the room has lost that timestamp. In that case this is the whole document: discard your copy. With until or a time, the timestamp that the document had then."`
	Timestamp       int64   `json:"timestamp" doc:"The document's timestamp after the changes."`
	DocumentPatches []Patch `json:"documentPatches" nullable:"false"`

	SinceTime time.Time `json:"sinceTime,omitzero" required:"false" doc:"With until or a time: when the state at since came about. Where the changes are no longer kept, that is earlier than asked for."`
	Time      time.Time `json:"time,omitzero" required:"false" doc:"The same for the state at timestamp."`
}

// Event is one change to a document.
type Event struct {
	Timestamp  int64     `json:"timestamp"`
	Time       time.Time `json:"time"`
	ClientID   string    `json:"clientId" doc:"The client that made the change; empty for the first event, which has all earlier changes."`
	Subject    *string   `json:"subject" doc:"The subject in the metadata of the client's session, or else that of its token; null for a backend, or if it is not known."`
	OnBehalfOf string    `json:"onBehalfOf,omitempty" doc:"The subject for which a backend has acted, if it named a subject."`
	// DocumentPatches must come last. It is written out without being parsed.
	DocumentPatches []Patch `json:"documentPatches" nullable:"false" doc:"The patches as the client sent them."`
}

// Snapshot is a document at one moment.
type Snapshot struct {
	Timestamp  int64                       `json:"timestamp"`
	State      map[string]map[string]any   `json:"state" doc:"Components by key. Those with _exists: false were deleted."`
	Timestamps map[string]map[string]int64 `json:"timestamps" required:"false" doc:"When each field was written."`
	Authors    map[string]string           `json:"authors,omitempty" doc:"By entity, the subject that first created it. An entity that is missing here is nobody's."`
}

// Patch maps keys to fields. _exists: true creates a component, and _exists: false deletes it.
type Patch map[string]map[string]any

// Change is a change to a document.
type Change struct {
	DocumentPatches []Patch `json:"documentPatches" nullable:"false" doc:"Patches as clients send them: each maps keys to fields."`
	ClientID        string  `json:"clientId,omitempty" doc:"The author that other clients see. Default: server."`
}

// Changed is the result of a change.
type Changed struct {
	Timestamp int64 `json:"timestamp" doc:"The document's timestamp after the change."`
}

// Violation is a place where a document breaks a rule. It never has the value.
type Violation struct {
	Key     string          `json:"key"`
	Field   string          `json:"field,omitempty" doc:"Missing if the whole component is wrong."`
	Rule    string          `json:"rule"`
	Problem string          `json:"problem" doc:"What is wrong with the field or the component, for people."`
	Example json.RawMessage `json:"example,omitempty" doc:"A value that would be right."`
}

// Repairs lists what was changed in a document so that it obeys the rules.
type Repairs struct {
	// Repaired is a pointer so that the struct can be compared.
	Repaired    *[]Violation `json:"repairs,omitempty" doc:"What broke the rules and was repaired: the first 1000."`
	MoreRepairs int          `json:"moreRepairs,omitempty" doc:"How many other repairs there are."`
}
