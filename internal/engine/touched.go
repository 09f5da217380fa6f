package engine

import "github.com/weftsync/weft/room/protocol"

// Touch says what was done to a component. Several can be combined.
type Touch uint8

// The ways to touch a component.
const (
	TouchCreated Touch = 1 << iota
	TouchChanged
	TouchDeleted
)

// Touched returns what a change did to each component, by its key as a canonical JSON string.
func (c *Change) Touched() (map[string]Touch, error) {
	if c.Patches == nil {
		return nil, nil
	}
	m, err := ParsePatches(c.Patches, noLimits)
	if err != nil {
		return nil, err
	}
	touched := map[string]Touch{}
	for _, patch := range m.Document.Patches {
		for _, p := range patch {
			switch was := touched[string(p.Key)]; {
			case p.Exists == protocol.Deletes:
				touched[string(p.Key)] = TouchDeleted
			case p.Exists == protocol.Creates && was == 0:
				touched[string(p.Key)] = TouchCreated
			case was != TouchCreated:
				touched[string(p.Key)] = TouchChanged
			}
		}
	}
	return touched, nil
}
