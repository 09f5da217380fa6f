//go:build weftnext

package format

// Newest is one higher than in a normal build, so that tests can upgrade a cluster and roll it
// back.
const Newest = 8

// headerExtension returns a field that every encoding has in that version and none has in earlier ones.
func headerExtension(version int) string {
	if version < Newest {
		return ""
	}
	return " next"
}
