package driver

import (
	"slices"
	"strings"

	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/observe/journal"
)

// NoteViolations counts violations, and tells the operator about the last one of each rule. r may be nil.
func NoteViolations(r *rules.Rules, j *journal.Journal, room, author string, found []rules.Violation) {
	var counts [len(rules.Names)]int
	var keys [len(rules.Names)]string // of the last violation of each rule
	for i := range found {
		if n := slices.Index(rules.Names[:], found[i].Rule); n >= 0 {
			counts[n]++
			keys[n] = found[i].Key
		}
	}
	for n, count := range counts {
		if count == 0 {
			continue
		}
		rules.AddCount(r, n, count)
		_, component, _ := strings.Cut(keys[n], "/")
		j.Note(journal.Entry{Kind: journal.Rule, Cause: rules.Names[n], Count: count, Subject: room, Author: author, Component: component})
	}
}
