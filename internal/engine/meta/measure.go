package meta

import "slices"

// Permission says what a session may do to its room.
type Permission string

// The permissions. Package room documents them.
const (
	ReadOnly  Permission = "readonly"
	ReadWrite Permission = "readwrite"
)

// Valid reports whether p is one of the two permissions.
func (p Permission) Valid() bool { return p == ReadOnly || p == ReadWrite }

// Measure is a moderator's decision that holds for a time: the ban of a client or a subject, or a grant to a subject.
// Its alias in package room documents the fields.
type Measure struct {
	Client     string     `json:"clientId,omitempty"`
	Subject    string     `json:"subject,omitempty"`
	Ban        bool       `json:"ban,omitempty"`
	Reason     string     `json:"reason,omitempty"`
	Permission Permission `json:"permissions,omitempty"`
	Role       *string    `json:"role,omitempty"`
	Until      int64      `json:"until"`
}

// Slot identifies a measure in its room. A new measure replaces the measure in its slot.
type Slot struct {
	Client, Subject string
	Ban             bool
}

// SlotOf returns a measure's slot.
func SlotOf(m Measure) Slot { return Slot{m.Client, m.Subject, m.Ban} }

// Measures returns the measures of a record that are in effect at a time. With 0 it includes those that have ended.
func Measures(r Record, now int64) (list []Measure) {
	for _, b := range r.Bans {
		list = append(list, Measure{Client: b.Client, Ban: true, Reason: b.Reason, Until: b.Until})
	}
	return slices.DeleteFunc(append(list, r.Subjects...), func(m Measure) bool { return m.Until <= now })
}

// WithMeasures returns r with other measures. The bans of clients are stored apart, where every release reads them.
func WithMeasures(r Record, list []Measure) Record {
	r.Bans, r.Subjects = nil, nil
	for _, m := range list {
		if m.Subject == "" {
			r.Bans = append(r.Bans, Ban{Client: m.Client, Until: m.Until, Reason: m.Reason})
		} else {
			r.Subjects = append(r.Subjects, m)
		}
	}
	return r
}

// BySlot indexes a list of measures.
func BySlot(list []Measure) map[Slot]*Measure {
	index := make(map[Slot]*Measure, len(list))
	for _, m := range list {
		index[SlotOf(m)] = &m
	}
	return index
}

// AddMeasures returns r with more measures, which replace the measures in their slots.
func AddMeasures(r Record, more []Measure) Record {
	taken := BySlot(more)
	kept := slices.DeleteFunc(Measures(r, 0), func(m Measure) bool { return taken[SlotOf(m)] != nil })
	return WithMeasures(r, append(kept, more...))
}
