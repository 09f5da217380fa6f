package driver

import (
	"cmp"
	"encoding/json"
	"strings"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/text/jsonvalue"
	"github.com/weftsync/weft/internal/text/naming"
	"github.com/weftsync/weft/internal/wire"
)

// bearer is what a session's latest token says of its holder.
type bearer struct {
	subject          string
	claims, metadata json.RawMessage
}

// ChooseRole replaces a grant's list of roles by one role. It is no method, because those of an Inbound are public.
func ChooseRole(in *Inbound, g *engine.Grant) {
	if g.Role == "" && len(g.Roles) > 0 {
		var defined []string
		if set := rules.Current(in.config.Rules); set != nil {
			defined = set.RoleOrder
		}
		g.Role = naming.ChooseRole(g.Roles, defined)
	}
	g.Roles = nil
}

// Granted notes the grant that a session has from its authorizer.
func (in *Inbound) Granted(r *Refresher, g engine.Grant) {
	if in.config.Rules == nil {
		return
	}
	if err := CheckRole(in.config.Rules, g.Role); err != nil {
		in.unknownRoles.Do(func() {
			in.config.Logger.Warn("a session was authorized with an unknown role, so enforced rules let it only read", "error", err)
		})
	}
	b := &bearer{engine.AuthorOf(g), g.Claims, g.Metadata}
	if was := r.bearer.Load(); was != nil {
		if b.subject = cmp.Or(b.subject, was.subject); b.metadata == nil {
			b.metadata = was.metadata
		}
	}
	r.bearer.Store(b)
}

// claim returns a claim, or else that member of the metadata. It is empty if neither has a text or a number.
func (b *bearer) claim(name string) string {
	if name == "sub" {
		return b.subject
	}
	return cmp.Or(member(b.claims, name), member(b.metadata, name))
}

// member returns a member of a JSON object. A dot in the name may lead into another object.
func member(object json.RawMessage, name string) string {
	var members map[string]json.RawMessage
	_ = json.Unmarshal(object, &members) // anything else has no members
	if outer, inner, nested := strings.Cut(name, "."); nested && members[name] == nil && members != nil {
		return member(members[outer], inner)
	}
	text, _ := jsonvalue.IDText(members[name])
	return text
}

// identify sets the identity fields in a page's presence. After a new token or new rules, the next update of their
// component carries them all. A backend's presence is left as it is.
func (x *Intake) identify(s InboundSession, set *rules.Set, presence *wire.List) (found []rules.Violation, changed bool) {
	if len(set.Identity) == 0 || len(presence.Patches) == 0 {
		return nil, false
	}
	if x.identified.by != set {
		if _, session, _ := s.Describe(); engine.IsBackend(session) {
			return nil, false
		}
	}
	b := cmp.Or(x.bearer.Load(), &nobody)
	claim := func(name string) string {
		if name != rules.RoleClaim {
			return b.claim(name)
		}
		info, _ := s.Info() // the message of a session that has left is dropped
		return engine.RoleName(&set.Logged, info.Role, info.Metadata)
	}
	result := set.Identify(presence, claim, x.identified != identified{set, b})
	if result.HasIdentity {
		x.identified = identified{set, b}
	}
	return result.Violations, result.Changed
}

var nobody bearer

// identified says by which rules, and as whom, a session's presence was last identified.
type identified struct {
	by *rules.Set
	as *bearer
}
