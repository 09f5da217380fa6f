package resync

import "testing"

func TestOutcomeOfAField(t *testing.T) {
	for name, c := range map[string]struct {
		facts
		want outcome
	}{
		"a lost value":                          {facts{}, regained},
		"a value that was overwritten since":    {facts{roomIsLater: true}, outdated},
		"the room's value":                      {facts{equal: true, exposed: true}, agreed},
		"the room's later value":                {facts{equal: true, roomIsLater: true}, agreed},
		"an edit of a later value":              {facts{own: true, roomIsLater: true}, edited},
		"an edit of a missing field":            {facts{own: true, awaited: true}, edited},
		"an edit that the room has":             {facts{own: true, equal: true}, agreed},
		"an edit that an answer could replace":  {facts{own: true, equal: true, exposed: true}, edited},
		"a field that a peer has left out":      {facts{awaited: true, roomIsLater: true}, regained},
		"a version without its fields":          {facts{halfMigrated: true}, ignored},
		"such a version, after a later version": {facts{halfMigrated: true, roomIsLater: true}, outdated},
	} {
		if got := c.outcome(); got != c.want {
			t.Errorf("%s is %s, want %s", name, got, c.want)
		}
	}
}
