package replog

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/wire"
)

// takeAll processes a bundle at an edge that has all the addressed sessions. It returns the outputs
// to deliver and the number of losses.
func takeAll(r *Receiver, b *Bundle) (delivered []Output, lost int) {
	if r.Open(b) == FormerOwner {
		return nil, 0
	}
	for n := range b.Outputs {
		v := r.Take(&b.Outputs[n], b.Outputs[n].To != "")
		if v.Deliver {
			delivered = append(delivered, b.Outputs[n])
		}
		if v.Lost {
			r.Untrack(b.Outputs[n].Room) // its sessions close
			lost++
		}
	}
	return delivered, lost
}

// bundleOf builds a bundle from outputs written as "ms room timestamp", with "+" if a session joins.
// ms is the time of the log entry.
func bundleOf(epoch uint64, outputs ...string) *Bundle {
	b := &Bundle{Epoch: epoch}
	for _, text := range outputs {
		var o Output
		if strings.HasSuffix(text, "+") {
			o.To, o.Joined = "s", true
		} else {
			o.Frame = wire.NewFrame([]byte(`{}`))
		}
		if _, err := fmt.Sscan(strings.TrimSuffix(text, "+"), &o.ID.MS, &o.Room, &o.timestamp); err != nil {
			panic(err)
		}
		b.Outputs = append(b.Outputs, o)
	}
	return b
}

func TestReceiver(t *testing.T) {
	for name, c := range map[string]struct {
		bundles []*Bundle
		want    string // outputs delivered per bundle, with "!" for a loss
	}{
		"once":                    {[]*Bundle{bundleOf(1, "1 r 3+", "2 r 4", "3 r 5", "3 r 5")}, "4"},
		"sent again":              {[]*Bundle{bundleOf(1, "1 r 3+", "2 r 4"), bundleOf(2, "1 r 3+", "2 r 4", "3 r 5")}, "2 1"},
		"from a previous owner":   {[]*Bundle{bundleOf(2, "1 r 3+"), bundleOf(1, "2 r 4")}, "1 0"},
		"before the join":         {[]*Bundle{bundleOf(1, "1 r 3", "2 r 4", "5 r 9+", "6 r 10")}, "2"},
		"rooms in any order":      {[]*Bundle{bundleOf(1, "1 r 3+", "1 q 3+"), bundleOf(1, "9 q 4"), bundleOf(1, "2 r 4", "3 r 5")}, "2 1 2"},
		"something is missing":    {[]*Bundle{bundleOf(1, "1 r 3+", "1 q 3+"), bundleOf(1, "3 r 5", "4 r 6", "4 q 4")}, "2 1!"},
		"the room goes back":      {[]*Bundle{bundleOf(1, "1 r 3+", "2 r 4", "3 r 5", "1 q 1+"), bundleOf(2, "4 r 4", "5 r 5", "5 q 2")}, "4 1!"},
		"another entry of a room": {[]*Bundle{bundleOf(1, "1 r 3+"), bundleOf(1, "2 r 4", "2 r 5"), bundleOf(2, "2 r 4", "2 r 5", "3 r 6")}, "1 2 1"},
	} {
		var r Receiver
		var got []string
		for _, b := range c.bundles {
			delivered, lost := takeAll(&r, b)
			text := fmt.Sprint(len(delivered))
			if lost > 0 {
				text += "!"
			}
			got = append(got, text)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: %v, want %s", name, got, c.want)
		}
	}
}

// A session that is joining while the room's last local session leaves misses nothing. The outputs
// in between were not for this edge.
func TestJoinOfAnEmptiedRoomIsNoGap(t *testing.T) {
	var r Receiver
	takeAll(&r, bundleOf(1, "1 r 3+", "2 r 4"))
	r.Untrack("r") // the session leaves; the owner does not know it yet
	delivered, lost := takeAll(&r, bundleOf(1, "3 r 5", "9 r 12+", "10 r 13"))
	if len(delivered) != 2 || lost != 0 {
		t.Error(delivered, lost)
	}
}

// The close for a session whose room cannot be loaded has no timestamp.
func TestFailedLoadIsNoRollback(t *testing.T) {
	var r Receiver
	takeAll(&r, bundleOf(1, "1 r 3+"))
	why := wire.CloseInternal
	b := &Bundle{Epoch: 1, Outputs: []Output{{ID: ID{MS: 3}, Room: "r", To: "s", Close: &why}}}
	if delivered, lost := takeAll(&r, b); !reflect.DeepEqual(delivered, b.Outputs) || lost != 0 {
		t.Error(delivered, lost)
	}
}
