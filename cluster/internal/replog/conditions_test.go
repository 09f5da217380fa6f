package replog

import (
	"strings"
	"testing"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/room"
)

func message(session, text string) Item {
	return Item{Kind: ItemMessage, Room: "r", Session: session, Text: []byte(text)}
}

// outputsIn returns the outputs of a batch of a format version, in which the module's sessions a and b join and items follow.
func outputsIn(t *testing.T, version int, items ...Item) string {
	t.Helper()
	const hello = `{"type":"reconnect","protocolVersion":2,"lastTimestamp":0,"weft":1}`
	items = append([]Item{writerJoins("a"), message("a", hello), writerJoins("b"), message("b", hello)}, items...)
	sent := &Batch{Edge: "e", Number: 1, limits: room.Limits{}.WithDefaults(), Items: items}
	b, err := ParseBatch(EncodeBatch(sent, version))
	if err != nil {
		t.Fatal(err)
	}
	log := &memoryLog{entries: []*Batch{&b}, rooms: map[string]*RoomCheckpoint{}}
	return strings.Join(log.play(NewReplica(PartitionCheckpoint{}, log, ReplicaConfig{})), "\n")
}

// A page may have heard of conditions just before a rollback began.
func TestConditionalEditEndsItsSessionInAnOldFormat(t *testing.T) {
	conditional := message("a", `{"type":"patch","messageId":"a.1","documentPatches":[{"n":{"_exists":true}}],"expect":{"n":{"_exists":false}}}`)
	conditional.Conditional = true
	for version, isApplied := range map[int]bool{format.Conditions - 1: false, format.Conditions: true} {
		got := outputsIn(t, version, conditional,
			message("a", `{"type":"patch","messageId":"a.2","documentPatches":[{"behind":{"_exists":true}}]}`),
			message("b", `{"type":"patch","messageId":"b.1","documentPatches":[{"other":{"_exists":true}}]}`))
		for part, want := range map[string]bool{
			`"conditions":true`: isApplied, `"a.1"`: isApplied, `{"n":`: isApplied, `{"behind":`: isApplied, "r/a closed 1012": !isApplied, `"b.1"`: true,
		} {
			if strings.Contains(got, part) != want {
				t.Errorf("in version %d, want %s to be %v in\n%s", version, part, want, got)
			}
		}
	}
}

// An old node has acknowledged the edit, so a new one that replays it must apply it too.
func TestConditionsAreUnknownMembersInAnOldFormat(t *testing.T) {
	edit := message("a", `{"type":"patch","messageId":"a.1","documentPatches":[{"n":{"_exists":true}}],"expect":1,"after":1,"first":true}`)
	if got := outputsIn(t, format.Conditions-1, edit); !strings.Contains(got, `{"type":"ack","messageId":"a.1"`) {
		t.Errorf("the edit is not applied:\n%s", got)
	}
}
