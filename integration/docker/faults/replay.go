package faults

import (
	"encoding/json"
	"fmt"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

type rawJSON = json.RawMessage

// replay applies the frames to an empty room in timestamp order and compares the result with the
// actual room. If no client saw which frame got a timestamp, only the keys of the candidate frames
// are excluded from the comparison.
func (c *roomCheck) replay(final Final, pending []*frame) {
	state := engine.NewState(nil, room.Limits{})
	state.Apply(engine.Event{
		Kind: engine.Join, Session: "s", Client: "c",
		Grant: room.Grant{Permission: room.ReadWrite},
	})
	parser := wire.NewParser(protocol.Limits{})
	for _, t := range c.timestamps(final.Timestamp) {
		message, err := parser.Parse(fmt.Appendf(nil, `{"type":"patch","messageId":"m","documentPatches":%s}`, c.at[t].text))
		if err != nil {
			c.violated(RuleReplay, "timestamp %d: %v", t, err)
			return
		}
		state.Apply(engine.Event{Kind: engine.Received, Session: "s", Message: message})
	}
	var snapshot struct {
		State Patch `json:"state"`
	}
	b, err := json.Marshal(state.Document().Snapshot())
	if err == nil {
		err = json.Unmarshal(b, &snapshot)
	}
	if err != nil {
		c.violated(RuleReplay, "the replayed room cannot be read: %v", err)
		return
	}
	uncertain := map[string]bool{}
	for _, f := range pending {
		for key := range keysOf(f.text) {
			uncertain[key] = true
		}
	}
	if d := differences(snapshot.State, final.Document, uncertain); d != "" {
		c.violated(RuleReplay, "replayed or in the room: %s", d)
	}
}

// keysOf returns what a patch list writes to each key, or nothing if text is not a patch list.
func keysOf(text []byte) Patch {
	var patches []Patch
	if json.Unmarshal(text, &patches) != nil {
		return nil
	}
	all := Patch{}
	for _, p := range patches {
		all.merge(p)
	}
	return all
}

// merge applies a change to a document, as the protocol says.
func (p Patch) merge(change Patch) {
	for key, fields := range change {
		old := p[key]
		if string(fields["_exists"]) == "false" {
			p[key] = map[string]rawJSON{"_exists": rawJSON("false")}
			continue
		}
		if old == nil || string(old["_exists"]) == "false" {
			old = map[string]rawJSON{}
			p[key] = old
		}
		for name, value := range fields {
			old[name] = value
		}
	}
}

func asJSON(fields map[string]rawJSON) string {
	if fields == nil {
		return "absent"
	}
	b, err := json.Marshal(fields)
	if err != nil {
		return err.Error()
	}
	return string(b)
}
