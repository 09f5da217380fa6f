package engine

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/testutil/race"
)

// A key that may still be retried is not evicted. New keys are refused instead.
func TestManyWritesWithKeys(t *testing.T) {
	race.Skip(t)
	s := NewState(nil, Limits{})
	now := int64(1_000_000)
	apply := func(r *request.Request) (int64, error) {
		effects := s.Apply(Event{Kind: Asked, Request: r, Now: now})
		a := effects[len(effects)-1].Answer
		return a.Info.Timestamp, a.Err()
	}
	write := func(key int) (int64, error) {
		return apply(&request.Request{Kind: request.AskWrite, Key: fmt.Sprint(key), Text: []byte(`[{"a":{"_exists":true}}]`)})
	}
	if _, err := apply(&request.Request{Kind: request.AskCreate}); err != nil {
		t.Fatal(err)
	}
	for n := range maxKeyed {
		if at, err := write(n); at != int64(n+1) || err != nil {
			t.Fatal(at, err)
		}
	}
	if at, err := write(maxKeyed); at != maxKeyed || !errors.Is(err, request.ErrManyKeys) {
		t.Errorf("the write over the limit was applied at %d: %v", at, err)
	}
	if at, err := write(0); at != 1 || err != nil {
		t.Errorf("the repeated first write was applied at %d: %v", at, err)
	}
	if at, err := apply(&request.Request{Kind: request.AskWrite, Text: []byte(`[{"a":{}}]`)}); at != maxKeyed+1 || err != nil {
		t.Errorf("one without a key is written at %d: %v", at, err)
	}
	now += minKeyRetention
	if at, err := write(maxKeyed); at != maxKeyed+2 || err != nil {
		t.Errorf("after some minutes it is written at %d: %v", at, err)
	}
	if at, err := write(1); at != 2 || err != nil {
		t.Errorf("too many keys were dropped: %d, %v", at, err)
	}
}

// Bans and deletions expire by the clock of the room's events, not the requester's.
func TestBanDuration(t *testing.T) {
	const second = 100_000
	s, now := NewState(nil, Limits{}), int64(1000*second) // long ago
	enters := func(client string) bool {
		for _, e := range s.Apply(Event{Kind: Join, Session: client, Client: client, Grant: Grant{Permission: ReadWrite}, Now: now}) {
			if e.Close != nil {
				return false
			}
		}
		s.Apply(Event{Kind: Leave, Session: client, Now: now})
		return true
	}
	s.Apply(Event{Kind: Asked, Request: request.NewBan("a", time.Minute, ""), Now: now})
	if now += 59 * second; enters("a") || !enters("b") {
		t.Error("within the minute, the ban is not in effect or affects other clients")
	}
	if now += 2 * second; !enters("a") {
		t.Error("the ban lasts for more than a minute")
	}
	for _, r := range []*request.Request{{Kind: request.AskCreate}, request.NewDelete(time.Minute)} {
		s.Apply(Event{Kind: Asked, Request: r, Now: now})
	}
	if now += 59 * second; enters("b") {
		t.Error("a client joined the deleted room within a minute")
	}
	if now += 2 * second; !enters("b") {
		t.Error("the deleted room is closed for more than a minute")
	}
}
