package replay

import (
	"bytes"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// A frame carries the time of its sending as one more field of a component, which tells those who
// receive it how long it took. A cursor's stamp ends in three more digits, which number its sweep.
const (
	editStamp   = `"sentE":`
	cursorStamp = `"sentC":`
)

// step is a recorded patch, prepared so that any user can send it cheaply.
type step struct {
	at      time.Duration
	edit    bool    // it changes the document; otherwise it is presence only
	creates bool    // it creates or deletes a component
	sweep   int     // moves of the cursor that follow each other without a pause have the same number
	body    string  // what follows the message id
	ids     [][]int // where the ids are in body
	stampAt int     // where the stamp goes in body; 0 if the patch only deletes
}

const (
	sweepPause = 70 * time.Millisecond
	sweeps     = 1000
)

func (x step) isMove() bool { return !x.edit && !x.creates }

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
		if last := len(s) - 1; last >= 0 {
			x.sweep = s[last].sweep
			if !s[last].isMove() || x.at-s[last].at > sweepPause {
				x.sweep++
			}
		}
		s = append(s, x)
	}
	return s, nil
}

// onlyCursor returns a script in which the cursor never rests, at the editor's 22 moves a second.
func (s script) onlyCursor() script {
	const every = 45 * time.Millisecond
	moves := script{s[0]} // it creates the cursor
	for _, x := range s {
		if x.isMove() && len(x.ids) == 1 && strings.Contains(x.body, `/user"`) {
			x.at, x.sweep = moves.length()+every, 0
			moves = append(moves, x)
		}
	}
	return moves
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

// patches returns the step's patches with a user's ids. Either may be empty.
func (x step) patches(ids newIDs, sent time.Duration) (document, presence []byte) {
	lists := bytes.TrimSuffix(x.stamped(ids, sent), []byte("]}"))
	document, presence, _ = bytes.Cut(lists, []byte(presenceList))
	return bytes.TrimSuffix(bytes.TrimPrefix(document, []byte(documentList)), []byte("]")), presence
}

const (
	documentList = `,"documentPatches":[`
	presenceList = `,"ephemeralPatches":[`
)

func (x step) stamped(ids newIDs, sent time.Duration) []byte {
	b := append(make([]byte, 0, len(x.body)+32), x.body...)
	for _, at := range x.ids {
		copy(b[at[0]:], ids.of(x.body[at[0]:at[1]]))
	}
	if x.stampAt == 0 {
		return b
	}
	stamp, value := cursorStamp, sent.Microseconds()*sweeps+int64(x.sweep)
	if x.edit {
		stamp, value = editStamp, sent.Microseconds()
	}
	rest := string(b[x.stampAt:])
	b = strconv.AppendInt(append(b[:x.stampAt], stamp...), value, 10)
	return append(append(b, ','), rest...)
}
