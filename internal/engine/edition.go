package engine

// edition says which release's behavior an event gets. Every owner in a cluster must get the same room
// from the same log, so a log entry is applied in the edition of its format version, which all nodes
// know. A change to what an event does to a document needs a new edition, and with it a new format
// version in cluster/internal/format.
type edition int

// Each behavior is listed with the first edition that has it. Releases 0.1 and 0.2 have edition 1.
const (
	// Release 0.3.
	withGuards      edition = 2 // conditions and idempotency keys on creations and deletions
	withHistory     edition = 2 // subjects, restores, reverts, erasure, and recovery from the archive
	withResyncMerge edition = 2 // an answer to a resync is merged, and not taken as an edit
	withRewording   edition = 2 // no singleton is deleted, and a backend's partial creations become updates

	// Release 0.4.
	withRules        edition = 3 // package policy, repairs, and corrections of single fields
	withAuthors      edition = 3 // entities have authors
	withWideRestores edition = 3 // restores of full rooms and of entities, and reverts that keep references

	// Release 0.5.
	withStrictTrust       edition = 4 // a restricted client cannot make its own resync trusted
	withRankedAnswers     edition = 4 // an import keeps the record of answers, and a refused answer counts as writing nothing
	withOwnEditsApart     edition = 4 // a merge distinguishes a client's refused edits and rewritten values from the lost state
	withCleanAnswers      edition = 4 // the workarounds for the published client stay out of its answers
	withLaterLinksKept    edition = 4 // a resync, a recovery or a revert breaks a cycle at its own link
	withoutStrayUpdates   edition = 4 // the update of a component that the room has rejected is not broadcast
	withPlainWrites       edition = 4 // under rules, a client's partial creations and its deltas on objects are reworded
	withStrictRoles       edition = 4 // a lock covers its own entity, and following a shape gives only the right to move an arrow
	withCheckedSelections edition = 4 // a session has presence only on entities that it may change
	withNarrowReverts     edition = 4 // a revert hides no lost edit of another field, and records several authors
	withModule            edition = 4 // the browser module is recognized, and none of its edits is applied twice
	withSubjects          edition = 4 // bans and grants of subjects, and observers learn who has made a change
	withMissingKeys       edition = 4 // a backend learns which entries of its write found no component, also on a retry
	withMarks             edition = 4 // a lost entity gets its author back from the author's client

	// Release 0.6.
	withRolesInResyncs edition = 5 // an answer counts only for what its role may write; earlier.go has what came before
	withCopyBudget     edition = 5 // rewording copies only as much into a write as the size of its message allows
	withMarksByRole    edition = 5 // a session gets only the marks that its role can use
	withOwnReceipts    edition = 5 // no choice of tab name can match the receipt of another subject
)

// InEdition returns limits under which events are applied in an edition. Otherwise they get the newest.
func InEdition(l Limits, n int) Limits {
	l.edition = edition(n)
	return l
}

// has reports whether events get a behavior.
func (l *Limits) has(e edition) bool { return l.edition == 0 || l.edition >= e }
