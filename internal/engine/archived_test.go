package engine

import (
	"testing"

	"github.com/weftsync/weft/internal/engine/enginetest"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/engine/rules"
)

func TestRecoverKeepsWhatWasWrittenWhole(t *testing.T) {
	const first = `{"a":{"_exists":true,"x":0,"y":0},"SINGLETON/s":{"_exists":true,"x":0,"y":0}}`
	const singleton = `"SINGLETON/s":{"x":0,"y":0}`
	createAnew := func(state string) func(*scenario) {
		return func(s *scenario) {
			s.request(request.NewDelete(0))
			s.request(&request.Request{Kind: request.AskCreate, Text: []byte(`{"timestamp":0,"state":` + state + `}`)})
		}
	}
	rewrite := func(s *scenario) { s.write(`{"a":{"_exists":true,"x":1,"y":0}}`) }
	for name, c := range map[string]struct {
		lost               func(*scenario)
		since, want, heard string
	}{
		"a component that pages must migrate": {rewrite, "", `{"a":{"x":1,"y":0},` + singleton + `}`, `"a":{"_exists":true,"x":1,"y":0}`},
		"the same under a later edit":         {rewrite, `{"a":{"y":2}}`, `{"a":{"x":1,"y":2},` + singleton + `}`, `"a":{"x":1}`},
		"a restore that removed a field":      {func(s *scenario) { s.restore(`{"a":{"_exists":true,"x":0}}`) }, "", `{"a":{"x":0},` + singleton + `}`, `"a":{"_exists":false}`},
		"a new room without the singleton":    {createAnew(`{}`), "", `{}`, `"a":{"_exists":false}`},
		"a new room with less in it":          {createAnew(`{"SINGLETON/s":{"_exists":true,"y":1}}`), "", `{"SINGLETON/s":{"y":1}}`, `"SINGLETON/s":{"_exists":true,"y":1}`},
		"a new room under a later edit":       {createAnew(`{}`), `{"SINGLETON/s":{"y":2}}`, `{"SINGLETON/s":{"x":0,"y":2}}`, `"a":{"_exists":false}`},
	} {
		t.Run(name, func(t *testing.T) {
			original := newScenario(t, first)
			c.lost(original)
			r, err := request.NewRecover(original.state.doc.Snapshot())
			if err != nil {
				t.Fatal(err)
			}
			s := crashed(t, first)
			if c.since != "" {
				s.write(c.since)
			}
			s.request(r)
			s.wantSent("", c.heard)
			s.wantState(c.want)
			once := s.state.doc.Snapshot()
			if s.request(r); !s.state.doc.Snapshot().SameAs(once) {
				t.Errorf("a repeat changed %s to %s", enginetest.JSON(t, once), enginetest.JSON(t, s.state.doc.Snapshot()))
			}
		})
	}
}

func TestRecoveryThatRemovesAFieldBreaksItsCycle(t *testing.T) {
	original := newScenario(t, frames)
	original.restore(`{"a/b":{"_exists":true,"parent":"b"},"b/b":{"_exists":true,"at":[100,100]}}`)
	r, err := request.NewRecover(original.state.doc.Snapshot())
	if err != nil {
		t.Fatal(err)
	}
	s := crashed(t, frames).under(rules.Logged{Trees: blockTree})
	s.write(`{"b/b":{"parent":"a"}}`)
	s.request(r)
	s.wantState(`{"a/b":{"parent":null,"at":[10,10]},"b/b":{"parent":"a","at":[100,100]}}`)
}
