package integration

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/weftsync/weft/internal/wire/canvas"
)

// side is one server's part in a play: the same clients in the same room.
type side struct {
	srv     *nodes
	room    string
	clients [slots]*wsClient
}

// play drives one sequence on two servers in lockstep.
type play struct {
	room     string
	sides    [2]*side
	identity [slots]string // connected client id or ""; same on both sides
	canWrite [slots]bool
	// hasRead is set for a session that has been read-only. It may still be owed a correction.
	hasRead   [slots]bool
	presence  map[string]bool // which clients may have presence
	announced [slots]bool     // which sessions have sent presence as writers
	ts        float64         // the room's timestamp, as seen in frames
	first     float64         // the timestamp at which the play began
}

func newPlay(room string, a, b *nodes) *play {
	return &play{
		room:     room,
		sides:    [2]*side{{srv: a, room: room}, {srv: b, room: room}},
		presence: map[string]bool{},
	}
}

// restart drops the sockets that the shutdown closed, and continues with new servers on the same
// data.
func (p *play) restart(a, b *nodes) {
	p.drop()
	p.sides[0].srv, p.sides[1].srv = a, b
	p.identity = [slots]string{}
	p.presence = map[string]bool{}
}

func (p *play) drop() {
	for _, s := range p.sides {
		for slot, c := range s.clients {
			if c != nil {
				c.drop()
			}
			s.clients[slot] = nil
		}
	}
}

// difference is a mismatch between the servers. It ends a play.
type difference struct {
	at   int
	step step
	what string
}

func (d *difference) String() string {
	return fmt.Sprintf("step %d: %v\n%s", d.at, d.step, d.what)
}

// run plays the steps numbered from…to-1 and stops at the first difference.
func (p *play) run(steps []step, from, to int) *difference {
	for i := from; i < to && i < len(steps); i++ {
		if what := p.step(steps[i]); what != "" {
			return &difference{i, steps[i], what}
		}
	}
	return nil
}

// step plays one step on both sides and describes any difference. Inapplicable steps (an empty slot
// sends, an occupied slot joins) are skipped, so that any subsequence is valid.
func (p *play) step(s step) string {
	present := p.identity[s.Slot] != ""
	if present == (s.Kind == stepJoin) {
		return ""
	}
	ends := s.Kind == stepLeave || s.Kind == stepRefresh && s.Defect != ""
	if ends && p.hasTwinWithPresence(s.Slot) {
		return "" // Weft keeps the presence for the other session, on purpose
	}
	if present && s.Presence && !p.canWrite[s.Slot] && p.announced[s.Slot] {
		return "" // Weft lets a former writer delete its presence, on purpose
	}
	var got [2]*outcome
	client, reads := p.identity[s.Slot], !p.canWrite[s.Slot]
	if s.Kind == stepJoin {
		client, reads = s.Client, !s.Write
	}
	for i, side := range p.sides {
		var err error
		if got[i], err = side.act(s, p.fill(s.Frames, client), p.identity, p.canWrite); err != nil {
			return fmt.Sprintf("%s: %v\nso far: %v", side.srv.name(), err, got[i])
		}
	}
	p.hasRead[s.Slot] = reads || p.hasRead[s.Slot] && s.Kind != stepJoin
	for slot := range slots {
		if p.hasRead[slot] { // an idle client is corrected again after a second, which may be during another slot's step
			got[1].frames[slot] = withoutCorrections(got[0].frames[slot], got[1].frames[slot])
		}
		got[1].frames[slot] = withoutRepeats(got[0].frames[slot], got[1].frames[slot])
		allowOmittedUpdates(got[0].frames[slot], got[1].frames[slot])
	}
	if what := got[0].compare(got[1], p.sides[0].srv.name(), p.sides[1].srv.name()); what != "" {
		return what
	}
	p.note(s, got[0], ends)
	return ""
}

// note records the state that later steps depend on.
func (p *play) note(s step, got *outcome, ends bool) {
	switch {
	case s.Kind == stepJoin && s.Defect == "":
		p.identity[s.Slot], p.canWrite[s.Slot], p.announced[s.Slot] = s.Client, s.Write, false
	case s.Kind == stepRefresh && !ends:
		p.canWrite[s.Slot] = s.Write
	}
	if s.Presence && p.identity[s.Slot] != "" {
		p.presence[p.identity[s.Slot]] = true
		p.announced[s.Slot] = p.announced[s.Slot] || p.canWrite[s.Slot]
	}
	for slot := range slots {
		if p.identity[slot] != "" && got.closed[slot] != nil {
			if !p.shared(slot) {
				delete(p.presence, p.identity[slot])
			}
			p.identity[slot] = ""
		}
	}
	for _, frames := range got.frames {
		for _, f := range frames {
			if ts, ok := f.value["timestamp"].(float64); ok {
				p.ts = max(p.ts, ts)
			}
		}
	}
}

// shared reports whether another slot is connected under the same clientId.
func (p *play) shared(slot int) bool {
	for other := range slots {
		if other != slot && p.identity[other] == p.identity[slot] {
			return true
		}
	}
	return false
}

func (p *play) hasTwinWithPresence(slot int) bool {
	return p.presence[p.identity[slot]] && p.shared(slot)
}

var (
	placeholder   = regexp.MustCompile(`@ts([+-][0-9.]+)@`)
	lastTimestamp = regexp.MustCompile(`"lastTimestamp":([0-9.e+-]+)`)
)

// allowOmittedUpdates takes out of the published server's broadcasts the updates that Weft's lack. Weft
// does not pass on an update to a deleted component; package room tests that it omits no others.
func allowOmittedUpdates(published, weft []frame) {
	for i := range min(len(published), len(weft)) {
		theirs, _ := published[i].value["documentPatches"].([]any)
		ours, _ := weft[i].value["documentPatches"].([]any)
		if published[i].value["clientId"] == "" || len(theirs) != len(ours) {
			continue
		}
		for k := range theirs {
			maps.DeleteFunc(theirs[k].(map[string]any), func(key string, data any) bool {
				_, says := data.(map[string]any)["_exists"].(bool)
				return !says && ours[k].(map[string]any)[key] == nil
			})
		}
	}
}

// withoutCorrections removes the corrections that Weft deliberately sends to a read-only client that
// tried to write. TestBetterReadOnlyClientGetsCorrection covers them.
func withoutCorrections(published, weft []frame) (out []frame) {
	for _, f := range weft {
		more := len(out) < len(published) && sameJS(published[len(out)].value, f.value)
		if !more && f.kind() == "patch" && f.value["clientId"] == "" && f.value["ephemeralPatches"] == nil {
			continue
		}
		out = append(out, f)
	}
	return out
}

// withoutRepeats removes the messages in which Weft repeats itself on purpose: a deletion of a component that
// it has sent whole, and after an ack, an edit that may have crossed another value.
func withoutRepeats(published, weft []frame) (out []frame) {
	deleted := map[string]bool{}
	for i, f := range weft {
		patches, _ := f.value["documentPatches"].([]any)
		repeats := f.value["clientId"] == "" && len(patches) > 0
		for _, patch := range patches {
			for key, data := range patch.(map[string]any) {
				deletes := data.(map[string]any)["_exists"] == false
				repeats, deleted[key] = repeats && deletes && deleted[key], deleted[key] || deletes
			}
		}
		echoes := i > 0 && weft[i-1].kind() == "ack" && f.value["clientId"] == "" && f.value["ephemeralPatches"] == nil
		if !repeats && !echoes || len(out) < len(published) && sameJS(published[len(out)].value, f.value) {
			out = append(out, f)
		}
	}
	return out
}

// fill substitutes the room's timestamp and the clientId for their placeholders.
func (p *play) fill(frames []string, client string) []string {
	out := make([]string, len(frames))
	for i, text := range frames {
		text = strings.ReplaceAll(text, "@me@", client) // client ids need no JSON escaping
		out[i] = placeholder.ReplaceAllStringFunc(text, func(m string) string {
			n, err := strconv.ParseFloat(placeholder.FindStringSubmatch(m)[1], 64)
			if err != nil {
				panic(err) // the regexp matches only numbers
			}
			return strconv.FormatFloat(p.ts+n, 'g', -1, 64)
		})
		out[i] = lastTimestamp.ReplaceAllStringFunc(out[i], func(m string) string {
			// Weft takes an earlier timestamp for one of a lost room, on purpose.
			if since, _ := strconv.ParseFloat(lastTimestamp.FindStringSubmatch(m)[1], 64); 0 < since && since < p.first {
				return `"lastTimestamp":0`
			}
			return m
		})
	}
	return out
}

// outcome is what every client got from one step.
type outcome struct {
	frames [slots][]frame
	closed [slots]*canvas.End
}

func (o *outcome) String() string {
	if o == nil {
		return "nothing"
	}
	var b strings.Builder
	for slot := range slots {
		if len(o.frames[slot]) > 0 || o.closed[slot] != nil {
			fmt.Fprintf(&b, "\n  slot %d: %s", slot, strings.Join(texts(o.frames[slot]), "\n          "))
			if o.closed[slot] != nil {
				fmt.Fprintf(&b, " %v", o.closed[slot])
			}
		}
	}
	return b.String()
}

func (o *outcome) compare(other *outcome, name, otherName string) string {
	for slot := range slots {
		a, b := o.frames[slot], other.frames[slot]
		for i := range max(len(a), len(b)) {
			if i >= len(a) || i >= len(b) || !sameJS(a[i].value, b[i].value) {
				return fmt.Sprintf("slot %d, frame %d:\n%s:\n  %s\n%s:\n  %s", slot, i,
					name, strings.Join(texts(a), "\n  "), otherName, strings.Join(texts(b), "\n  "))
			}
		}
		if ca, cb := o.closed[slot], other.closed[slot]; (ca == nil) != (cb == nil) || ca != nil && *ca != *cb {
			return fmt.Sprintf("slot %d:\n%s: %v\n%s: %v", slot, name, ca, otherName, cb)
		}
	}
	return ""
}

// act plays a step on this side and collects what everybody got from it.
func (s *side) act(st step, frames []string, identity [slots]string, canWrite [slots]bool) (*outcome, error) {
	got := &outcome{}
	gone := false // a client in the client count has left
	c := s.clients[st.Slot]
	switch st.Kind {
	case stepJoin:
		var err error
		if c, err = dial(s.joinURL(st)); err != nil {
			if got.closed[st.Slot], err = refusedAs(st, err); err != nil {
				return got, err
			}
			return got, s.collect(st, got, identity)
		}
		s.clients[st.Slot] = c
		s.write(c, frames, st.Split)
	case stepLeave:
		switch {
		case st.Abrupt:
			c.drop()
		case st.Broken:
			c.send("\"\xff\"")
		default:
			c.leave()
		}
		gone = true
	case stepSend:
		s.write(c, frames, st.Split)
	case stepRefresh:
		tok := token(s.room, st.Write, time.Hour)
		if st.Defect != "" {
			tok = forge(tok)
			gone = true
		}
		c.send(fmt.Sprintf(`{"type":"auth-refresh","token":%q}`, tok))
		if st.Defect == "" && st.Write != canWrite[st.Slot] {
			if err := awaitPermission(c, st.Write); err != nil {
				return got, err
			}
		}
	}
	if gone {
		// Leaving has no reply. It is complete once the watcher sees it.
		if st.Slot == watcher {
			return got, errors.New("the watcher must not leave")
		}
		w := s.clients[watcher]
		ok, err := w.await(func(frames []frame) bool { return countKind(frames, "clientCount") > 0 })
		if !ok {
			return got, fmt.Errorf("the watcher heard of no leave: %v", err)
		}
		if _, err := c.await(func([]frame) bool { return false }); err != nil {
			return got, errors.New("the socket of the one who left is still open")
		}
	}
	return got, s.collect(st, got, identity)
}

// refusedAs maps a refused upgrade to the close that the published server would send. That server
// upgrades first and then closes with 1008. The difference is deliberate, but the message must
// match.
func refusedAs(st step, err error) (*canvas.End, error) {
	want := map[string]int{"room": http.StatusBadRequest, "client": http.StatusBadRequest, "token": http.StatusUnauthorized, "forged": http.StatusUnauthorized}
	var no *canvas.Refusal
	if !errors.As(err, &no) || want[st.Defect] != no.Status {
		return nil, errors.New("the upgrade failed")
	}
	if st.Defect == "forged" {
		no.Text = "" // the wording differs between servers
	}
	// Only Weft takes a token from a header.
	reason := strings.TrimSuffix(no.Text, ", and no token in the header Sec-WebSocket-Protocol, which every proxy must pass on")
	return &canvas.End{Code: 1008, Reason: reason}, nil
}

// collect sends a barrier on each client, the actor first, and takes their frames.
func (s *side) collect(st step, got *outcome, identity [slots]string) error {
	order := []int{st.Slot}
	for slot := range slots {
		if slot != st.Slot && identity[slot] != "" {
			order = append(order, slot)
		}
	}
	for _, slot := range order {
		due := 0
		if slot == st.Slot {
			due = st.Mismatches
		}
		if s.clients[slot] == nil {
			continue // not upgraded
		}
		frames, closed, err := s.clients[slot].settle(due)
		got.frames[slot], got.closed[slot] = frames, closed
		if err != nil {
			return fmt.Errorf("slot %d passed no barrier: %w", slot, err)
		}
		if closed == nil {
			continue
		}
		s.clients[slot] = nil
		if slot != st.Slot {
			continue
		}
		switch {
		case st.Broken || st.Kind == stepJoin && st.Defect == "forged":
			got.closed[slot] = &canvas.End{Code: closed.Code} // the wording differs between servers
		case st.Kind == stepLeave || st.Kind == stepRefresh:
			// A leaving client sees the echo of its close frame, or nothing. The close code for a
			// refused refresh is not part of the protocol.
			got.frames[slot], got.closed[slot] = nil, &canvas.End{}
		}
	}
	return nil
}

func (s *side) joinURL(st step) string {
	room, client, tok := s.room, st.Client, token(s.room, st.Write, time.Hour)
	switch st.Defect {
	case "room":
		room = ""
	case "client":
		client = ""
	case "token":
		tok = ""
	case "forged":
		tok = forge(tok)
	}
	srv := s.srv.all[st.Slot%len(s.srv.all)]
	return strings.Replace(srv.url(room, client, tok), srv.addr+"/", srv.addr+st.Path, 1)
}

// forge breaks a token's signature.
func forge(tok string) string {
	last := byte('A')
	if tok[len(tok)-4] == 'A' {
		last = 'B'
	}
	return tok[:len(tok)-4] + string(last) + tok[len(tok)-3:]
}

func (s *side) write(c *wsClient, frames []string, split bool) {
	for _, text := range frames {
		if !split || len(text) < 3 {
			c.send(text)
			continue
		}
		// Split inside a multibyte character, if there is one.
		half := len(text) / 2
		for i := 1; i < len(text); i++ {
			if !utf8.RuneStart(text[i]) {
				half = i
				break
			}
		}
		c.sendPieces([]string{text[:half/2], text[half/2 : half], text[half:]})
	}
}

// awaitPermission polls, without side effects, until the session's permission changes. It relies on
// only writable sessions being asked to resync. The replies are discarded.
func awaitPermission(c *wsClient, write bool) error {
	deadline := time.Now().Add(waitTimeout)
	for time.Now().Before(deadline) {
		c.send(`{"type":"reconnect","protocolVersion":2,"lastTimestamp":1e16}`)
		ok, err := c.await(func(frames []frame) bool { return countKind(frames, "synced") > 0 })
		frames, closed := c.take()
		if !ok {
			return fmt.Errorf("after a refresh: %v, %v", closed, err)
		}
		if (countKind(frames, "resync") > 0) == write {
			return nil
		}
	}
	return fmt.Errorf("a refreshed session's permission to write never became %v", write)
}
