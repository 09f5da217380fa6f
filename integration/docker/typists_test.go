package docker

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weftsync/weft/integration/docker/faults"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// conditionsFormat is the first format version with conditional edits.
const conditionsFormat = 7

const typistsRoom, typistsKey = "typists", "n/note"

// typists append words to one text with conditional edits, as pages of the browser module do. Each begins on another node.
type typists struct {
	all      []*typist
	stopping atomic.Bool
	running  sync.WaitGroup
	cancel   context.CancelFunc
}

// typist types the words NAME-0, NAME-1 and so on.
type typist struct {
	name  string
	acked atomic.Int64 // words

	text       string // the room's
	conditions bool
	number     int    // of the last edit
	unanswered string // an edit that is resent unchanged

	stale, resent int
}

func startTypists(t *testing.T, nodes []faults.Target) *typists {
	ctx, cancel := context.WithCancel(t.Context())
	x := &typists{cancel: cancel}
	t.Cleanup(x.running.Wait)
	for i := range nodes {
		p := &typist{name: fmt.Sprint("typist", i)}
		x.all = append(x.all, p)
		x.running.Go(func() {
			for try := i; ctx.Err() == nil; try++ {
				if p.visit(ctx, nodes[try%len(nodes)].Addr, &x.stopping) == nil {
					return
				}
				time.Sleep(50 * time.Millisecond)
			}
		})
	}
	return x
}

// visit types until its socket fails, or until it is told to stop and its last edit has an answer.
func (p *typist) visit(ctx context.Context, addr string, stopping *atomic.Bool) error {
	conn, err := canvas.Dial(ctx, canvas.URL("ws://"+addr+"/?weft=1", typistsRoom, p.name, "any"))
	if err != nil {
		return err
	}
	defer conn.CloseNow()
	for p.conditions = false; err == nil && (!stopping.Load() || p.unanswered != ""); {
		if p.conditions {
			err = p.typeWord(ctx, conn)
		} else {
			p.text = ""
			_, err = p.ask(ctx, conn, `{"type":"reconnect","protocolVersion":2,"lastTimestamp":0,"weft":1}`, "synced")
		}
		time.Sleep(rand.N(40 * time.Millisecond))
	}
	return err
}

// typeWord sends the next word once. After a stale ack, the next call builds the same word on the room's text.
func (p *typist) typeWord(ctx context.Context, conn *canvas.Conn) error {
	typed := fmt.Sprintf("%s%s-%d ", p.text, p.name, p.acked.Load())
	if p.unanswered != "" {
		p.resent++
	} else {
		base := "null"
		if sum := sha256.Sum256([]byte(p.text)); p.text != "" {
			base = fmt.Sprintf(`{"__sha256":"%x"}`, sum[:8])
		}
		p.number++
		p.unanswered = fmt.Sprintf(`{"type":"patch","messageId":"%s.%d","documentPatches":[{%q:{"_exists":true,"text":%q}}],"expect":{%[3]q:{"text":%[5]s}}}`,
			p.name, p.number, typistsKey, typed, base)
	}
	ack, err := p.ask(ctx, conn, p.unanswered, "ack")
	if err != nil {
		return err
	}
	if ack.Applied == nil {
		var sent typistMessage
		err = json.Unmarshal([]byte(p.unanswered), &sent)
		p.follow(sent)
	}
	if p.unanswered = ""; ack.Stale != nil {
		p.stale++
	} else {
		p.acked.Add(1)
	}
	return err
}

// typistMessage has the members that a typist reads.
type typistMessage struct {
	Conditions      bool
	DocumentPatches []map[string]struct{ Text *string }
	Applied, Stale  json.RawMessage
}

// ask sends a message, and follows the room until a message of the type answer comes.
func (p *typist) ask(ctx context.Context, conn *canvas.Conn, text, answer string) (last typistMessage, err error) {
	if err := conn.Send(ctx, text); err != nil {
		return last, err
	}
	var unreadable error
	err = conn.Await(ctx, func(m canvas.Message) bool {
		last = typistMessage{}
		unreadable = json.Unmarshal(m.Text, &last)
		if p.follow(last); m.Type == "session" {
			p.conditions = last.Conditions
		}
		return m.Type == answer || unreadable != nil
	})
	return last, errors.Join(err, unreadable)
}

func (p *typist) follow(m typistMessage) {
	for _, patch := range m.DocumentPatches {
		if text := patch[typistsKey].Text; text != nil {
			p.text = *text
		}
	}
}

// awaitWords waits until the room has acknowledged another word of each typist.
func (x *typists) awaitWords(t *testing.T) {
	t.Helper()
	for _, p := range x.all {
		before := p.acked.Load()
		poll.Until(t, p.name+" to type a word", func() bool { return p.acked.Load() > before })
	}
}

// finish stops the typists, and checks that the text has each acknowledged word once, and no other. The cluster must have conditions.
func (x *typists) finish(t *testing.T, r *report, node faults.Target) {
	t.Helper()
	x.awaitWords(t)
	x.stopping.Store(true)
	defer time.AfterFunc(waitTimeout, x.cancel).Stop()
	x.running.Wait()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	final, err := faults.ReadFinal(ctx, node, typistsRoom)
	var text string
	if err := errors.Join(err, json.Unmarshal(final.Document[typistsKey]["text"], &text)); err != nil {
		t.Fatal(err)
	}
	words, found := strings.Fields(text), map[string]bool{}
	for _, word := range words {
		found[word] = true
	}
	var acked, lost, stale, resent, unanswered int
	for _, p := range x.all {
		for i := range p.acked.Load() {
			if acked++; !found[fmt.Sprint(p.name, "-", i)] {
				lost++
			}
		}
		if stale, resent = stale+p.stale, resent+p.resent; p.unanswered != "" {
			unanswered++
		}
	}
	r.none(t, "typed words that are lost", lost)
	r.none(t, "typed words that are doubled, or were never acknowledged", len(words)-(acked-lost))
	r.none(t, "typists whose last edit has no answer", unanswered)
	r.note(t, "typed words, stale edits, resent edits", fmt.Sprintf("%d, %d, %d", acked, stale, resent))
	if stale == 0 {
		t.Error("no edit was stale, so the test proves nothing")
	}
}
