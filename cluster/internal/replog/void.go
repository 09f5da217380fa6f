package replog

import (
	"slices"
	"strings"
)

// Void records that an owner was replaced before it had restored what Redis lost. It may have
// applied the entries after After to rooms that no other node can rebuild. Its successors must not
// issue the same timestamps for them, or a client that has the lost edits would seem up to date and
// never be asked. They continue from Until, the time of the next claim, instead.
//
// A claim learns of this from a mark in Redis. The append that first follows a possible loss leaves
// one, and so does the start of a restore. However far Redis rolls back, it thus never has an entry
// that was applied on top of lost data without having a mark too.
type Void struct{ After, Until ID }

// FormatVoids returns a list as Redis stores it: each id followed by a space.
func FormatVoids(list []Void) string {
	var b strings.Builder
	for _, v := range list {
		b.WriteString(v.After.String() + " " + v.Until.String() + " ")
	}
	return b.String()
}

// ParseVoids reads what [FormatVoids] and claim.lua write.
func ParseVoids(text string) (list []Void, err error) {
	for pair := range slices.Chunk(strings.Fields(text), 2) {
		after, errAfter := ParseID(pair[0])
		until, errUntil := ParseID(pair[len(pair)-1])
		if len(pair) != 2 || errAfter != nil || errUntil != nil {
			return nil, ErrEncoding
		}
		list = append(list, Void{after, until})
	}
	return list, nil
}

// lose records that Redis may have lost entries before id.
func (f *Replica) lose(id ID) {
	if id.After(f.Lost) {
		f.Lost = id
	}
}

// enterVoids applies the voids that begin before entry id.
func (f *Replica) enterVoids(id ID) {
	if len(f.voids) == 0 {
		return
	}
	var ahead []Void // a new list, since checkpoints share the old one
	for _, v := range f.voids {
		if id.After(v.After) {
			f.lose(v.Until)
		} else {
			ahead = append(ahead, v)
		}
	}
	f.voids = ahead
}
