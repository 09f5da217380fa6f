//go:build weftnext

package format

// Newest is one higher than in a normal build, so that tests can upgrade a cluster and roll it
// back.
const Newest = 2

// added returns a field that every encoding has in version 2 and none has in version 1.
func added(version int) string {
	if version < 2 {
		return ""
	}
	return " next"
}
