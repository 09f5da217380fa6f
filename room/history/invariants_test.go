package history_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/testutil/race"
	"github.com/weftsync/weft/room/history"
)

var (
	seeds     = flag.Uint64("seeds", 100, "how many random scenarios TestRevertInvariants runs")
	firstSeed = flag.Uint64("seed", 0, "the seed of its first story")
)

// scenario is a random history with few keys and values, so that they often conflict.
type scenario struct {
	*site
	*rand.Rand
	now        int64
	transcript []string
	skipped    []string // by the latest revert
	// old has the references, as "key field entity", that were there before their entity last came or went.
	old  map[string]bool
	seen map[string]bool
}

func (s *scenario) doc() (doc components) {
	must(0, json.Unmarshal([]byte(s.live()), &doc))
	return doc
}

func (s *scenario) pick(list ...string) string { return list[s.IntN(len(list))] }

func (doc components) has(entity string) bool {
	return doc[entity+"/P"] != nil || doc[entity+"/C"] != nil
}

// references says for each reference whether its entity is there.
func (doc components) references() map[string]bool {
	all := map[string]bool{}
	for key, c := range doc {
		targets, _ := c["list"].([]any)
		for i, target := range append(targets, c["to"]) {
			if entity, ok := target.(string); ok {
				all[fmt.Sprint(key, " ", i == len(targets), " ", entity)] = doc.has(entity)
			}
		}
	}
	return all
}

func (s *scenario) note(format string, args ...any) {
	doc := s.doc()
	s.transcript = append(s.transcript, fmt.Sprintf("%d: %s\n\t\t%s", s.now, fmt.Sprintf(format, args...), s.live()))
	for key, c := range doc {
		if c["x"] == nil || c["_version"] == nil {
			s.fail("%s has lost a field", key)
		}
	}
	maps.Copy(s.seen, doc.references())
	for reference := range s.seen {
		s.old[reference] = s.old[reference] || !doc.has(reference[len(reference)-1:])
	}
}

func (s *scenario) fail(format string, args ...any) {
	s.Fatalf("%s\n%s", fmt.Sprintf(format, args...), strings.Join(s.transcript, "\n"))
}

func (s *scenario) edit(who string) {
	doc, entity := s.doc(), s.pick("e", "f", "g")
	target := func() any {
		if other := s.pick("e", "f", "g"); doc.has(other) && other != entity {
			return other
		}
		return nil
	}
	fresh := func() map[string]any {
		return map[string]any{"_exists": true, "_version": s.pick("1", "1", "1", "2"), "x": s.IntN(3), "to": target()}
	}
	key, gone := entity+s.pick("/P", "/C"), map[string]any{"_exists": false}
	var patch components
	switch n := s.IntN(12); {
	case !doc.has(entity):
		patch = components{entity + "/P": fresh(), entity + "/C": fresh()}
	case doc[key] == nil, n == 0:
		patch = components{key: fresh()}
	case n == 1:
		patch = components{key: gone}
	case n < 4:
		patch = components{entity + "/P": gone, entity + "/C": gone}
	case n < 6:
		patch = components{key: {"to": target()}}
	case n < 7:
		patch = components{key: {"list": []any{target(), target()}}}
	default:
		patch = components{key: {s.pick("x", "y"): s.IntN(3)}}
	}
	text := must(json.Marshal(patch))
	s.now = s.write(who, "%s", text)
	s.note("%s writes %s", who, text)
}

// revert checks that a dry run gives the same answer, that a repetition changes nothing, and that no reference breaks.
// It reports a change.
func (s *scenario) revert(by string, whom []string, from, to int64) bool {
	r := history.Revert{Span: history.Span{From: history.Timestamp(from), To: history.Timestamp(to)}, Client: by + "-tab", DryRun: true}
	ctx, before, was := history.WithSubject(s.ctx, by), s.doc().references(), s.now
	var authors []history.Author
	for _, subject := range whom {
		authors = append(authors, history.Author{Subject: subject})
	}
	dry := must(s.RevertAuthors(ctx, "r", r, authors...))
	r.DryRun = false
	done := must(s.RevertAuthors(ctx, "r", r, authors...))
	s.skipped = done.Skipped
	if dry.Timestamp, s.now = done.Timestamp, done.Timestamp; !reflect.DeepEqual(dry, done) {
		s.fail("the dry run said %+v, the revert %+v", dry, done)
	}
	old := maps.Clone(s.old)
	s.note("%s reverts %s from %d to %d, and skips %v", by, whom, from, to, done.Skipped)
	if s.now = must(s.RevertAuthors(ctx, "r", r, authors...)).Timestamp; s.now != done.Timestamp {
		s.fail("repeating the revert gives %s", s.live())
	}
	for reference, whole := range s.doc().references() {
		if !whole && before[reference] && !old[reference] {
			s.fail("the reference %s is broken", reference)
		}
	}
	return s.now != was
}

func (s *scenario) restore(by string, at int64) bool {
	was := s.now
	s.now = must(s.Restore(history.WithSubject(s.ctx, by), "r", history.Restore{At: history.Timestamp(at), Client: by + "-tab"})).Timestamp
	s.note("%s restores %d", by, at)
	return s.now != was
}

// undo makes a restore or a revert, and sometimes takes it back.
func (s *scenario) undo(by string, authors []string) {
	before, at := s.live(), s.first+s.Int64N(s.now-s.first+1)
	changed := s.IntN(2) == 0 && s.restore(by, at) || s.revert(by, []string{s.pick(authors...), s.pick(authors...)}[s.IntN(2):], at, s.now)
	switch n := s.IntN(3); {
	case !changed, n == 0:
		return
	case n == 1:
		s.restore(by, s.now-1)
	default:
		s.revert(by, []string{by}, s.now, s.now)
	}
	if s.live() != before {
		s.fail("taking it back does not give %s", before)
	}
}

func TestRevertInvariants(t *testing.T) {
	race.Skip(t)
	for seed := range *seeds {
		seed += *firstSeed
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := &scenario{site: newSite(t), Rand: rand.New(rand.NewPCG(seed, 1)), old: map[string]bool{}, seen: map[string]bool{}}
			authors := []string{"a", "b", "c", "d"}
			for range 1 + s.IntN(6) {
				s.edit(s.pick(authors...))
			}
			from, before := s.now+1, s.doc()
			s.edit("a")
			for range s.IntN(24) {
				if s.IntN(4) == 0 {
					s.undo(s.pick("c", "d"), authors)
				} else {
					s.edit(s.pick("a", "b", "c"))
				}
			}
			if s.revert("admin", authors, from, s.now); !reflect.DeepEqual(s.doc(), before) || len(s.skipped) > 0 {
				s.fail("after the revert of everybody from %d, the room does not have %s", from, must(json.Marshal(before)))
			}
		})
	}
}
