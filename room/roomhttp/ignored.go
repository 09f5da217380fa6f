package roomhttp

import (
	"encoding/json/jsontext"
	"strings"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/internal/wire/apiv1"
)

// changed is the whole response to a change. The lists are not in Changed, which programs may compare.
type changed struct {
	apiv1.Changed
	Kept        []string     `json:"kept,omitempty" doc:"Singletons that the change would have deleted. They are kept, because open pages would keep them: set their fields instead."`
	Ignored     []ignoredKey `json:"ignored,omitempty" nullable:"false" doc:"The entries of documentPatches that had no effect: the first 10000. All other entries were applied."`
	MoreIgnored int          `json:"moreIgnored,omitempty" doc:"How many other entries had no effect."`
}

// ignoredKey is an entry of a patch that had no effect.
type ignoredKey struct {
	Key     string `json:"key"`
	Reason  string `json:"reason" enum:"missing,notComponent,singleton,empty"`
	Problem string `json:"problem" doc:"Why the entry had no effect and what to do, for people."`
}

const maxIgnored = 10000

// singleton is how the keys of singletons begin.
const singleton = "SINGLETON/"

// listIgnored adds the entries of the applied patches that had no effect. missing is the room's engine.Answer.Missing.
func (c *changed) listIgnored(patches []byte, missing meta.Positions) {
	m, err := patch.Parse(patches, patch.NoLimits)
	if err != nil {
		return // a JSON Patch has no such list, and fails instead of ignoring a step
	}
	n := 0
	for _, p := range patch.Entries(&m.Document) {
		reason, advice := whyIgnored(p, meta.HasPosition(missing, n))
		if n++; reason == "" {
			continue
		}
		key, _ := jsontext.AppendUnquote(nil, p.Key) // half a surrogate pair becomes U+FFFD
		if reason == "singleton" {
			c.Kept = append(c.Kept, string(key))
		}
		if len(c.Ignored) < maxIgnored {
			c.Ignored = append(c.Ignored, ignoredKey{string(key), reason, advice})
		} else {
			c.MoreIgnored++
		}
	}
}

// whyIgnored returns no reason for an entry that was applied.
func whyIgnored(p *wire.ComponentPatch, missing bool) (reason, advice string) {
	deletes, isID := p.Exists == wire.Deletes, missing && !strings.Contains(string(p.Key), "/")
	switch {
	case deletes && patch.IsSingleton(p.Key):
		return "singleton", "a singleton cannot be deleted, because open pages would keep it; set its fields instead"
	case deletes && isID:
		return "notComponent", "a key has the form ENTITY/COMPONENT; to delete a whole entity, use DELETE /v1/rooms/{room}/entities/{entity}"
	case isID:
		return "notComponent", "a key has the form ENTITY/COMPONENT; write each component of the entity under a key of its own"
	case deletes && missing:
		return "missing", "there is no such component, so there was nothing to delete"
	case missing:
		return "missing", "there is no such component; to create it, add _exists: true"
	case len(p.Fields) == 0:
		return "empty", "the entry has no fields; name the fields to change, or delete the component with _exists: false"
	}
	return "", ""
}
