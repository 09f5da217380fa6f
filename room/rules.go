package room

import "github.com/weftsync/weft/internal/engine/rules"

// Rules says what a document may hold and who may change it; see docs/rules.md. Package rulesfile reads
// them. They are safe for concurrent use, and have two methods:
//
//	// Replace puts other's rules in force, for all that is written from now on.
//	Replace(other *Rules)
//	// Warnings returns a sentence for each part of the schema that the preset overrules.
//	Warnings() []string
type Rules = rules.Rules

// ErrBreaksRules means that nothing was written. The error that wraps it names the key, the field and the rule.
var ErrBreaksRules = rules.ErrBroken
