package history_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
	"github.com/weftsync/weft/room/rulesfile"
)

func TestRevertKeepsLaterMovesAndClosesNoCycle(t *testing.T) {
	for name, c := range map[string]struct{ story, want, skipped string }{
		"the parent is now a child": {
			`a {"m/f":{"in":null,"x":1}}; b {"n/f":{"in":"m"}}`, `{"m/f":{"in":null,"x":1},"n/f":{"in":"m"},"o/f":{"in":null}}`, "m/f",
		},
		"the parent is now a grandchild": {
			`a {"m/f":{"in":null}}; b {"o/f":{"in":"m"}}; c {"n/f":{"in":"o"}}`, `{"m/f":{"in":null},"n/f":{"in":"o"},"o/f":{"in":"m"}}`, "m/f",
		},
		"a move that stays makes another move stay": {
			`c {"o/f":{"in":"m"}}; a {"o/f":{"in":null}}; a {"m/f":{"in":"o"}}; b {"n/f":{"in":"m"}}`, `{"m/f":{"in":"o"},"n/f":{"in":"m"},"o/f":{"in":null}}`, "m/f o/f",
		},
		"the author has made both moves": {
			`a {"m/f":{"in":null}}; a {"n/f":{"in":"m"}}`, `{"m/f":{"in":"n"},"n/f":{"in":null},"o/f":{"in":null}}`, "",
		},
		"the author has replaced the later move": {
			`a {"m/f":{"in":null}}; b {"n/f":{"in":"m"}}; a {"n/f":{"in":null}}`, `{"m/f":{"in":null},"n/f":{"in":"m"},"o/f":{"in":null}}`, "m/f",
		},
		"the author has deleted both frames": {
			`a {"m/f":{"in":null}}; b {"n/f":{"in":"m"}}; a {"m/f":{-},"n/f":{-}}`, `{"m/f":{"in":null},"n/f":{"in":"m"},"o/f":{"in":null}}`, "m/f",
		},
		"the same with the ids in the other order": {
			`c {"o/f":{"in":"n"}}; a {"o/f":{"in":null}}; b {"n/f":{"in":"o"}}; a {"o/f":{-},"n/f":{-}}`, `{"m/f":{"in":"n"},"n/f":{"in":"o"},"o/f":{"in":null}}`, "o/f",
		},
		"a deleted frame comes back without its parent": {
			`c {"o/f":{"in":"m"}}; a {"m/f":{-}}; b {"n/f":{"in":"o"}}`, `{"m/f":{"in":null},"n/f":{"in":"o"},"o/f":{"in":"m"}}`, "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSiteWith(t, room.Config{Rules: must(rulesfile.Parse([]byte("trees: [f.in]"), ""))})
				s.tell(`c {"m/f":{+,"in":"n"},"n/f":{+,"in":null},"o/f":{+,"in":null}}; ` + c.story)
				for range 2 {
					if got := strings.Join(must(s.Revert(s.ctx, "r", history.Revert{Subject: "a"})).Skipped, " "); got != c.skipped {
						t.Errorf("skipped %q, want %q", got, c.skipped)
					}
					s.holds(c.want)
				}
			})
		})
	}
}
