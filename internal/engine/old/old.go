// Package old lists how the engine applies the log entries of earlier releases. It is frozen: a log must replay to the
// same room on every node and in every later release, so an entry is applied in the edition of its format version.
//
// Each method reports one way in which an edition differs from today's rules, and every branch for an old log calls one
// of them. Longer code for such a branch is in a file called old.go. The digests in the engine's edition_test.go guard it all.
//
// A change to what an event does to a document needs a new edition here, and with it a new format version in
// cluster/internal/format.
package old

// Edition is the format version of a log entry. Zero means today's rules, as does version 7.
type Edition int

func (e Edition) before(version Edition) bool { return e != 0 && e < version }

// Edition 1 is that of releases 0.1 and 0.2.

// LacksGuards means that creations and deletions have no conditions and no idempotency keys.
func (e Edition) LacksGuards() bool { return e.before(2) }

// LacksHistory means that there are no subjects, restores, reverts, erasures or recoveries from the archive.
func (e Edition) LacksHistory() bool { return e.before(2) }

// TakesAnswersAsEdits means that an answer to a resync is not merged.
func (e Edition) TakesAnswersAsEdits() bool { return e.before(2) }

// LacksRewording means that singletons can be deleted, and that a backend's partial creations stay creations.
func (e Edition) LacksRewording() bool { return e.before(2) }

// These also hold in edition 2, which is that of release 0.3.

// LacksRules means that package policy is not asked, and that there are no repairs and no corrections of single fields.
func (e Edition) LacksRules() bool { return e.before(3) }

// LacksAuthors means that entities have no authors, and that no new component revives a deleted entity.
func (e Edition) LacksAuthors() bool { return e.before(3) }

// HasNarrowRestores means that a restore takes no entity ids and fails in a full room, and that a revert may break references.
func (e Edition) HasNarrowRestores() bool { return e.before(3) }

// These also hold in edition 3, which is that of release 0.4.

// HasLooseTrust means that a restricted client can make its own resync trusted.
func (e Edition) HasLooseTrust() bool { return e.before(4) }

// ForgetsAnswers means that an import drops the record of answers, and that a refused answer counts as a write.
func (e Edition) ForgetsAnswers() bool { return e.before(4) }

// MixesOwnEdits means that a merge takes a client's refused edits and rewritten values for lost state.
func (e Edition) MixesOwnEdits() bool { return e.before(4) }

// MixesWorkarounds means that the workarounds for the published client get into its answers to a resync.
func (e Edition) MixesWorkarounds() bool { return e.before(4) }

// BreaksLaterLinks means that a resync, a recovery or a revert breaks a cycle at the room's link, not at its own older link.
func (e Edition) BreaksLaterLinks() bool { return e.before(4) }

// BroadcastsStrayUpdates means that the update of a component that the room has rejected is broadcast.
func (e Edition) BroadcastsStrayUpdates() bool { return e.before(4) }

// LacksPlainWrites means that a client's partial creations and its deltas on objects are not reworded under rules.
func (e Edition) LacksPlainWrites() bool { return e.before(4) }

// HasLooseRoles means that a lock with covers leaves its own entity open, and that following a shape gives every right to an arrow.
func (e Edition) HasLooseRoles() bool { return e.before(4) }

// HasWideReverts means that a revert writes components whole, which hides lost edits, and records only one author.
func (e Edition) HasWideReverts() bool { return e.before(4) }

// LacksModule means that the browser module counts as the published client.
func (e Edition) LacksModule() bool { return e.before(4) }

// LacksSubjects means that there are no bans and grants of subjects, and that observers do not learn who has made a change.
func (e Edition) LacksSubjects() bool { return e.before(4) }

// LacksMarks means that a lost entity does not get its author back from the author's client.
func (e Edition) LacksMarks() bool { return e.before(4) }

// These also hold in edition 4, which is that of release 0.5.

// TrustsAnswers means that some answers to a resync count whatever their role may write.
func (e Edition) TrustsAnswers() bool { return e.before(5) }

// CopiesFreely means that rewording copies into a write without regard to the size of its message.
func (e Edition) CopiesFreely() bool { return e.before(5) }

// SharesReceipts means that a choice of tab name can match the receipt of another subject.
func (e Edition) SharesReceipts() bool { return e.before(5) }

// These also hold in editions 5 and 6, which are those of releases 0.6 to 0.10.

// LacksConditions means that an edit is applied whatever its conditions say.
func (e Edition) LacksConditions() bool { return e.before(7) }

// LacksComponentRights means that onlyOwn and authors have no effect, that presence does not follow a session's role, and that
// a role cannot delete an entity with a component which it may not write.
func (e Edition) LacksComponentRights() bool { return e.before(7) }
