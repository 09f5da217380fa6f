package rules

import (
	"slices"
	"strings"

	"github.com/weftsync/weft/internal/wire"
)

// Claimed is a field of presence that is set from a claim of the session's token.
type Claimed struct {
	FieldRef
	Claim string // its name in the token
}

// RoleClaim is the claim that stands for the role which a session has at present, whatever its token says.
const RoleClaim = "role"

// Identified is the result of [Set.Identify].
type Identified struct {
	// Violations are the fields for which the page has sent another identity. A page that sends nothing breaks no rule.
	Violations []Violation
	// HasIdentity means that the patches create or update a component with an identity field.
	HasIdentity bool
	// Changed means that the patches have been rewritten.
	Changed bool
}

// Identify gives the identity fields in presence the values of their claims, unless the rules only report. A creation
// gets all of its component's. So does an update if renew is set. It does not re-encode the list's text.
func (s *Set) Identify(l *wire.List, claim func(name string) string, renew bool) (result Identified) {
	for _, patch := range l.Patches {
		for i := range patch {
			p := &patch[i]
			for _, c := range s.Identity {
				if p.Exists == wire.Deletes || !c.In(p.Key) {
					continue
				}
				result.HasIdentity = true
				isClaimed := func(f wire.Field) bool { return string(f.Name) == string(c.Quoted) }
				at := slices.IndexFunc(p.Fields, isClaimed)
				wasSent := at >= 0
				if !wasSent && p.Exists == wire.Updates && !renew {
					continue
				}
				fromToken := wire.Field{Name: c.Quoted, Value: wire.AppendQuoted(nil, claim(c.Claim))}
				if wasSent {
					sent := p.Fields[at].Value
					if sent[0] == '"' && string(wire.Canonical(sent)) == string(fromToken.Value) {
						continue
					}
					if s.isForged(c.Field, sent, claim(c.Claim)) {
						result.Violations = append(result.Violations, fieldViolation(p, at, Identity, "is not what the session's token says"))
					}
				}
				if !s.Report {
					p.Fields = append(slices.DeleteFunc(slices.Clone(p.Fields), isClaimed), fromToken)
					result.Changed = true
				}
			}
		}
	}
	return result
}

// isForged reports whether a value that differs from its claim breaks the rule.
func (s *Set) isForged(f Field, sent []byte, claim string) bool {
	if sent[0] != '"' {
		return true
	}
	return string(sent) != `""` && !s.isTruncatedClaim(f, string(textOf(sent)), claim)
}

// isTruncatedClaim reports whether sent is a claim that the client has truncated to fit its field. Half a character
// arrives as U+FFFD. If the schema does not give the field's size, any prefix of the claim counts.
func (s *Set) isTruncatedClaim(f Field, sent, claim string) bool {
	sent = strings.TrimSuffix(sent, "\uFFFD")
	if def, described := s.Schema[f.Component].Fields[f.Name]; described {
		return sent == truncate(claim, def.maxLen())
	}
	return strings.HasPrefix(claim, sent)
}
