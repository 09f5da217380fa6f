package apiv1

import (
	"encoding/json/v2"
	"time"

	"github.com/danielgtaylor/huma/v2"
)

// History is a page of a room's history.
type History struct {
	Items  []HistoryItem `json:"items" nullable:"false"`
	Next   *string       `json:"next" doc:"Pass this as the after parameter to get the next page; null if this is the last."`
	Oldest Point         `json:"oldest" doc:"The first moment that is kept."`
	Latest Point         `json:"latest" doc:"The present state."`

	Unmatched []Unmatched `json:"unmatched,omitempty" doc:"If there are no items: the author or the key that no change in the span has."`
}

// HistoryItem is one author's burst of work, or one event of another kind.
type HistoryItem struct {
	Kind       string    `json:"kind" doc:"edit, resent (by a client, after a loss), restore, revert, import, delete, erase, or gap (changes that were not recorded)."`
	From       int64     `json:"from" doc:"The timestamp of its first change. One less is the moment before it."`
	To         int64     `json:"to" doc:"The timestamp of its last change."`
	StartedAt  time.Time `json:"startedAt"`
	EndedAt    time.Time `json:"endedAt"`
	ClientID   string    `json:"clientId"`
	Subject    *string   `json:"subject" doc:"The subject of the client's token, or the id of the API key; null if there was none."`
	OnBehalfOf *string   `json:"onBehalfOf" doc:"The subject for which a backend has acted; null if it named none."`
	Created    int       `json:"created" doc:"A number of components, like changed and deleted."`
	Changed    int       `json:"changed"`
	Deleted    int       `json:"deleted"`
	Entities   Entities  `json:"entities"`

	TransientEntities int `json:"transientEntities,omitempty" doc:"How many entities count both as created and as deleted, such as a line that was drawn and erased."`
}

// Entities counts shapes, where other numbers count their components. A singleton is no entity.
type Entities struct {
	Created int `json:"created" doc:"Entities that got their first component."`
	Changed int `json:"changed" doc:"Entities that were touched, and neither created nor deleted."`
	Deleted int `json:"deleted" doc:"Entities that lost their last component."`
}

// Point is a state of a room.
type Point struct {
	Timestamp int64     `json:"timestamp"`
	Time      time.Time `json:"time" doc:"When the change that led to it was made."`
}

// Revert says whose changes to undo.
type Revert struct {
	From     Moment `json:"from" doc:"The first moment of the span: a timestamp of the room, or an RFC 3339 time."`
	To       Moment `json:"to,omitempty" doc:"Its last moment. Default: now."`
	Subject  string `json:"subject,omitempty" doc:"The author's token subject or API key, or the subject on whose behalf a backend has acted."`
	ClientID string `json:"clientId,omitempty" doc:"The author's client. With subject, both must match."`
	DryRun   bool   `json:"dryRun,omitempty" doc:"Only count what would change."`

	Authors *[]RevertAuthor `json:"authors,omitempty" nullable:"false" minItems:"1" maxItems:"1000" doc:"Several authors, instead of subject and clientId. Naming all authors since a moment gives the state at that moment, singletons aside."`
}

// RevertAuthor is one of the authors of a [Revert].
type RevertAuthor struct {
	Subject  string `json:"subject,omitempty" doc:"The author's token subject or API key, or the subject on whose behalf a backend has acted."`
	ClientID string `json:"clientId,omitempty" doc:"The author's client. With subject, both must match."`
}

// Reverted is the outcome of a revert.
type Reverted struct {
	Restored
	Skipped []string `json:"skipped" nullable:"false" doc:"The keys that were left, wholly or in part, because later work builds on them."`
}

// Moment is a room's timestamp in digits, or an RFC 3339 time. JSON may give a timestamp as a number.
type Moment string

// UnmarshalJSON takes any value, so that a wrong one can be refused with the name of its field.
func (m *Moment) UnmarshalJSON(text []byte) error {
	var s string
	if json.Unmarshal(text, &s) != nil || s == "" && string(text) != "null" {
		s = string(text)
	}
	*m = Moment(s)
	return nil
}

// Schema describes a Moment in the API's description.
func (Moment) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{OneOf: []*huma.Schema{{Type: "integer"}, {Type: "string"}}}
}

// Restore says what to put a room back to: one of At, Version and Document.
type Restore struct {
	Document Snapshot `json:"document,omitzero" required:"false" doc:"Instead of at: a document as GET returns it, or a file of an export."`
	DryRun   bool     `json:"dryRun,omitempty" doc:"Only count what would change."`

	At          Moment   `json:"at,omitempty" doc:"A timestamp of the room, or an RFC 3339 time. It also brings back a deleted room."`
	Version     *string  `json:"version,omitempty" doc:"Instead of at: the id or the name of a version."`
	Keys        []string `json:"keys,omitempty" doc:"Only these components, or whole entities by their ids. Default: all."`
	OnlyDeleted bool     `json:"onlyDeleted,omitempty" doc:"Bring back what has been deleted since, and touch nothing else."`
}

// Restored is the outcome of a restore.
type Restored struct {
	Timestamp int64 `json:"timestamp" doc:"The document's timestamp afterwards."`
	Created   int   `json:"created" doc:"Components that the room lacked."`
	Changed   int   `json:"changed" doc:"Components that had other values."`
	Deleted   int   `json:"deleted" doc:"Components that the earlier document lacks."`

	Entities Entities `json:"entities"`
	At       *Point   `json:"at,omitempty" doc:"The moment that was restored. Where the changes are no longer kept, it is earlier than the one asked for."`
	Revived  bool     `json:"revived,omitempty" doc:"The room had been deleted."`
	// Unmatched is a pointer so that the struct can be compared.
	Unmatched *[]Unmatched `json:"unmatched,omitempty" doc:"The keys that neither the room nor the earlier document has, or the author of a revert who changed nothing in its span."`
	Repairs
}

// Unmatched is an author or a key of a request that matches nothing.
type Unmatched struct {
	Kind     string   `json:"kind" doc:"subject, clientId or key; or pair for a client that has changes, but none by the given subject."`
	Name     string   `json:"name"`
	Near     []string `json:"near" nullable:"false" doc:"A few names that may have been meant, if the caller may read the room."`
	NearKind string   `json:"nearKind" doc:"The kind of the near names. It differs if a client was given as a subject, or the reverse."`
}

// NewVersion says which moment to name.
type NewVersion struct {
	Name    string  `json:"name" doc:"Up to 200 characters. A name that several versions have means the one saved last."`
	At      Moment  `json:"at,omitempty" doc:"A timestamp of the room, or an RFC 3339 time. Default: now."`
	Version *string `json:"version,omitempty" doc:"Instead of at: the id or the name of another version."`
}

// Version is a named state of a room.
type Version struct {
	ID        string    `json:"id"`
	Name      string    `json:"name"`
	Timestamp int64     `json:"timestamp"`
	Time      time.Time `json:"time" doc:"When the change that led to it was made."`
	SavedAt   time.Time `json:"savedAt,omitzero" required:"false" doc:"When the version was saved. It is missing if Weft has made the version by itself, or a release before 0.11 has written it."`
}

// Versions lists a room's versions.
type Versions struct {
	Versions []Version `json:"versions" nullable:"false"`
}
