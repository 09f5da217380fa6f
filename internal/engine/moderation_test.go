package engine

import (
	"fmt"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
)

func TestGrantsAreBoundedAndEvictNoBan(t *testing.T) {
	s := NewState(nil, Limits{})
	impose := func(m meta.Measure) { s.Apply(Event{Kind: Asked, Request: request.NewModerate(m, time.Hour), Now: 1}) }
	s.Apply(Event{Kind: Join, Session: "first", Client: "tab", Grant: Grant{Subject: "0", Permission: ReadWrite}, Now: 1})
	impose(meta.Measure{Subject: "troll", Ban: true})
	for n := range maxMeasures + 1 {
		impose(meta.Measure{Subject: fmt.Sprint(n), Permission: ReadOnly})
	}
	if kept := s.doc.Record().Subjects; len(kept) != maxMeasures+1 || kept[0].Subject != "troll" || kept[1].Subject != "1" {
		t.Errorf("%d measures are kept, beginning with %+v", len(kept), kept[:2])
	}
	if !s.roster.sessions["first"].MayWrite() {
		t.Error("an evicted grant still binds its session")
	}
}
