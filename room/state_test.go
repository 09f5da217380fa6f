package room

import (
	"fmt"

	"github.com/weftsync/weft/internal/engine/output"
)

// effectsOf returns effects as text, so they can be compared and decoded after the next Apply.
func effectsOf(effects []output.Effect) (list []string) {
	for _, e := range effects {
		switch {
		case e.Close != nil:
			list = append(list, fmt.Sprintf("%s|%s|close %d %s", e.To, e.Except, e.Close.Code, e.Close.Reason))
		case e.Diff != nil:
			if f := e.Diff.Frame(); !f.IsZero() {
				list = append(list, fmt.Sprintf("%s|%s|%s", e.To, e.Except, f.Text()))
			}
		default:
			list = append(list, fmt.Sprintf("%s|%s|%s", e.To, e.Except, e.Frame.Text()))
		}
	}
	return list
}
