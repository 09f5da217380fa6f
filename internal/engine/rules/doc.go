// Package rules says what a document may hold and who may change it; docs/rules.md describes that for users. Package
// rulesfile reads the file. This one only computes.
//
// # An example
//
// A rules file has a schema in which the component "note" has a number x and a string text. It also lets the role
// "student" change only its own entities. [New] turns that [Config] into a [Set]. A student's page sends this patch:
//
//	{"n1/note": {"x": "left", "text": "Hello"}}
//
// The patch has one entry. Its key names the entity n1, which is a shape, and the component note. The entry has two fields.
//
//  1. The node that receives the patch calls [Set.Inspect], which needs no document. It finds one [Violation]: x breaks
//     the rule [Type].
//  2. [Set.LeaveOut] takes x out of the patch, so a log holds only what has passed. It returns a correction, which tells
//     the page to show the room's x again. For a stored document, [Repair] would set x to its default instead.
//  3. Whether n1 is the student's own depends on the document. So the engine checks that, in package policy, with the part
//     of the rules that is called [Logged]. In a cluster, that part travels in the log beside the patch.
//
// # Other words
//
//   - A page is a client in a browser. Presence is its cursor and selection: components that are not stored.
//   - A component has a version. When a page reads one from an older build, it migrates it to the latest.
//   - A revert takes back one user's changes.
//   - A singleton is a component without an entity. Its key is SINGLETON/NAME.
//   - A preset is the built-in rules for an editor. Its guards are the checks without which that editor would fail or run a script.
//   - Keys and the names of fields are compared as canonical JSON, with their quotes: "n1/note" and "x". A key's suffix
//     is its end from the slash on: /note".
//
// # Files
//
//	config.go     the content of a rules file
//	schema.go     the definitions of components and fields
//	extend.go     adding an application's schema to a preset
//	set.go        a config that is ready for use
//	rules.go      the set that is in force, and its replacement
//
//	inspect.go    finding the violations in patches
//	values.go     checking one value against its definition
//	version.go    components that an older build has written
//	rank.go       the strings that order shapes
//	sanitize.go   HTML and URLs
//	identity.go   the fields of presence that come from a token
//	violation.go  violations, and how they are listed
//	count.go      counting them for the operator
//	leaveout.go   removing them from a page's patches
//	repair.go     removing them from a stored document
//
//	logged.go     the rules that need the document
//	roles.go      roles and locks
//	old.go        the same rules as an earlier edition reads them
//	arrows.go     which changes only move an arrow
//	field.go      how a rule names a field
//	text.go       keys and strings as JSON
package rules
