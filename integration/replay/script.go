package replay

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// A frame carries the time of its sending as one more field of a component, which tells those who
// receive it how long it took.
const (
	editStamp   = `"sentE":`
	cursorStamp = `"sentC":`
)

// step is a recorded patch, prepared so that any user can send it cheaply.
type step struct {
	at      time.Duration
	edit    bool    // it changes the document; otherwise it is presence only
	creates bool    // it creates or deletes a component
	body    string  // what follows the message id
	ids     [][]int // where the ids are in body
	stampAt int     // where the stamp goes in body; 0 if the patch only deletes
}

// script is the recording's patches. It is played in a loop, which draws the same shapes again.
type script []step

var (
	patchHead = regexp.MustCompile(`^\{"type":"patch","messageId":"[^"]*"`)
	component = regexp.MustCompile(`/\w+":\{("_exists":false|\})?`)
)

func newScript() (s script, err error) {
	r, err := OneUser()
	if err != nil {
		return nil, err
	}
	for _, m := range r {
		head := patchHead.FindString(m.Frame)
		if head == "" {
			continue
		}
		body := m.Frame[len(head):]
		x := step{
			at: time.Duration(m.Ms) * time.Millisecond, body: body, ids: uuids.FindAllStringIndex(body, -1),
			edit: strings.Contains(body, `"documentPatches"`), creates: strings.Contains(body, `"_exists"`),
		}
		for _, found := range component.FindAllStringSubmatchIndex(body, -1) {
			if found[2] < 0 {
				x.stampAt = found[1]
				break
			}
		}
		s = append(s, x)
	}
	return s, nil
}

func (s script) length() time.Duration { return s[len(s)-1].at }

// from returns the first step at or after an offset, and the earlier steps that must be sent first
// so that every component exists before it is updated.
func (s script) from(offset time.Duration) (first int, before []step) {
	for ; s[first].at < offset; first++ {
		if s[first].creates {
			before = append(before, s[first])
		}
	}
	return first, before
}

// frame returns the step as a user's nth message.
func (x step) frame(ids newIDs, client string, n int64, sent time.Duration) []byte {
	b := fmt.Appendf(make([]byte, 0, len(x.body)+128), `{"type":"patch","messageId":"%s-%d"`, client, n)
	start := len(b)
	b = append(b, x.body...)
	for _, at := range x.ids {
		copy(b[start+at[0]:], ids.of(x.body[at[0]:at[1]]))
	}
	if x.stampAt == 0 {
		return b
	}
	stamp := cursorStamp
	if x.edit {
		stamp = editStamp
	}
	rest := string(b[start+x.stampAt:])
	b = strconv.AppendInt(append(b[:start+x.stampAt], stamp...), sent.Microseconds(), 10)
	return append(append(b, ','), rest...)
}
