// Package policy enforces the rules that need the document: roles, locks, authors, the number of entities, and trees. It reads
// a document and a [Write], changes neither, and returns a [Verdict]. It knows no session and sends nothing.
//
// The rules about single values, such as types, bounds and HTML, need no document. They are in package rules, and the
// node that receives a write applies them before the room gets it.
//
// # An example
//
// Ada has made the shape "box" and the arrow "line". Bob has made the shape "ball", to which the arrow is attached. So
// they are the authors of those entities. Bob's role, "student", may change only his own. He sends this patch:
//
//	{"ball/block": {"x": 5}, "line/block": {"x": 3, "text": "Hi"}, "box/block": {"x": 9}}
//
// The patch has three entries. The key of each names an entity and one of its components. [Checker.Check] finds:
//
//   - The ball is Bob's, so its entry stays. If its layer were locked, that lock would cover the ball, and forbid the change.
//   - The arrow is Ada's, but it follows Bob's ball: a field of the arrow has the ball's id. So Bob may move it. Its x is
//     geometry and stays, and its text is refused.
//   - The box is Ada's, so its entry is refused.
//
// With [Write.Sanitize], the verdict has the patch without the refused parts. It also has a [Refusal] for each of them, from
// which the engine makes a correction: a message that tells Bob's page to show the room's values again.
//
// # Other words
//
//   - A subject is a user, as the token names it. The writer is the subject that has sent the write.
//   - A link is a field whose value is an entity's id. In a tree, that entity is the parent.
//   - A singleton is a component without an entity, and so without an author.
//   - Presence is cursors and selections: components that are not stored.
//   - After a crash, a room may have lost changes. In a resync, it asks its clients for them, and each sends an answer. That is a write of
//     the kind Resent. If it changes components that the room no longer has, it "edits lost state".
//   - An entry updates some fields, deletes its component, or writes it whole. Other clients reset the fields that a whole
//     component lacks. A delta changes a part of a list. A migration raises a component's version.
//   - An edition is a version of the engine's behavior. A log is replayed in the edition that has written it. Roles are
//     "strict" in all but early editions, which let a writer do more to locked entities and to other people's arrows.
//   - Keys, field names and values are JSON text. An entity is the start of its keys: `"ball` for `"ball/block"`.
//
// # Files
//
//	write.go        the input of the checks
//	verdict.go      their result
//	check.go        the list of checks
//	permissions.go  what a role may do to one component
//	locks.go        which entities and fields are locked
//	follows.go      how far a role may change another person's arrow
//	roles.go        which entries of a write a role loses
//	whole.go        which components the deletion of a whole entity takes along
//	authors.go      the fields that name an entity's author
//	selections.go   on which entities a role may have presence
//	confirm.go      which values a role may confirm in a resync
//	entities.go     the limit on the number of entities
//	presence.go     the checks of presence
//	tree.go         the links to parents, as they would be after a write
//	cycles.go       breaking the cycles among them
//	repair.go       all checks for a stored document
//	values.go       the checks of single values for a backend's write and a revert
//
// # Adding a rule
//
//  1. Add its setting to rules.Logged or rules.Role, and read the setting in room/rulesfile. A setting of a role must
//     also make rules.Access.IsUnrestricted false, or the checks never see that role. Its resyncs then count as restricted.
//  2. Add its name to rules.Names, and to the API's description in room/roomhttp/rules.go.
//  3. Write a check and list it in [checks]. It adds a [Refusal] for each violation, and under [Write.Sanitize] also
//     replaces the verdict's patches. [Checker.limitEntities] is a short example.
//  4. Check what [NewRepair] makes of it: a repair deletes every component that is refused whole.
//  5. Nodes of an earlier release would ignore the setting. So add an edition to package old, and skip the check
//     where [Write.Old] lacks it.
package policy
