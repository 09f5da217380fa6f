package document

import "testing"

func TestContinues(t *testing.T) {
	const earlier = `{"timestamp":5,"state":{"a":{"_exists":true,"x":1,"y":2},"b":{"_exists":false}},"timestamps":{"a":{"_exists":1,"x":5,"y":4},"b":{"_exists":3}}}`
	for later, want := range map[string]bool{
		earlier: true,
		// y was written, b was recreated, and c is new
		`{"timestamp":8,"state":{"a":{"_exists":true,"x":1,"y":3},"b":{"_exists":true},"c":{"_exists":true}},"timestamps":{"a":{"_exists":1,"x":5,"y":6},"b":{"_exists":7},"c":{"_exists":8}}}`: true,
		// a was deleted
		`{"timestamp":6,"state":{"a":{"_exists":false},"b":{"_exists":false}},"timestamps":{"a":{"_exists":6},"b":{"_exists":3}}}`: true,
		// a different history: older, a different value or timestamp, a missing key or field
		`{"timestamp":4,"state":{"a":{"_exists":true,"x":1,"y":2},"b":{"_exists":false}},"timestamps":{"a":{"_exists":1,"x":5,"y":4},"b":{"_exists":3}}}`: false,
		`{"timestamp":6,"state":{"a":{"_exists":true,"x":1,"y":9},"b":{"_exists":false}},"timestamps":{"a":{"_exists":1,"x":5,"y":4},"b":{"_exists":3}}}`: false,
		`{"timestamp":6,"state":{"a":{"_exists":true,"x":1,"y":2},"b":{"_exists":false}},"timestamps":{"a":{"_exists":1,"x":3,"y":4},"b":{"_exists":3}}}`: false,
		`{"timestamp":6,"state":{"a":{"_exists":true,"x":1,"y":2}},"timestamps":{"a":{"_exists":1,"x":5,"y":4}}}`:                                         false,
		`{"timestamp":6,"state":{"a":{"_exists":true,"x":1},"b":{"_exists":false}},"timestamps":{"a":{"_exists":1,"x":5},"b":{"_exists":3}}}`:             false,
	} {
		if got := snapshotOf(t, later).Continues(snapshotOf(t, earlier)); got != want {
			t.Errorf("%v of %s", got, later)
		}
	}
}
