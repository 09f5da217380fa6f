package replog

import "testing"

func TestOnlyPresenceMayWait(t *testing.T) {
	const cursor, edit = `"ephemeralPatches":[{"1/cursor":{"_exists":true,"x":1}}]`, `"documentPatches":[{"2/shape":{"_exists":true}}]`
	message := func(members string) Item {
		return Item{Kind: ItemMessage, Room: "r", Session: "a", Text: []byte(`{"type":"patch","messageId":"m",` + members + `}`)}
	}
	for name, c := range map[string]struct {
		items []Item
		waits bool
	}{
		"a cursor":             {[]Item{message(cursor)}, true},
		"an edit":              {[]Item{message(edit)}, false},
		"both in one message":  {[]Item{message(cursor + "," + edit)}, false},
		"an edit after cursor": {[]Item{message(cursor), message(edit)}, false},
		"a join after cursor":  {[]Item{message(cursor), writerJoins("c")}, false},
	} {
		log := &memoryLog{entries: []*Batch{
			{Edge: "e1", Number: 1, Items: []Item{writerJoins("a")}},
			{Edge: "e2", Number: 1, Items: []Item{writerJoins("b")}},
			{Edge: "e1", Number: 2, Items: c.items},
		}}
		r := NewReplica(PartitionCheckpoint{}, log, ReplicaConfig{})
		var bundles []*Bundle // of the last entry
		log.History(r.Position, ID{2, 0}, func(id ID, b *Batch) {
			var f Fanout
			outputs, verdict := r.Apply(id, b)
			f.AddEntry(r, id, b.Edge, outputs, verdict)
			bundles = f.Take()
		})
		if len(bundles) != 2 {
			t.Fatalf("%s: %d bundles", name, len(bundles))
		}
		for _, b := range bundles {
			if b.OnlyPresence() != c.waits {
				t.Errorf("%s: the bundle for %s may wait: %t", name, b.Edge, !c.waits)
			}
		}
	}
}

func writerJoins(session string) Item {
	return Item{Kind: ItemJoin, Room: "r", Session: session, Client: session, Grant: roomWriter}
}
