package journal

import (
	"fmt"
	"reflect"
	"testing"
	"testing/synctest"
	"time"
)

func read(t *testing.T, j *Journal, after string) []Entry {
	t.Helper()
	list, err := j.Events(t.Context(), after)
	if err != nil {
		t.Fatal(err)
	}
	return list
}

func TestRepeatedEventsAreCoalesced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := New("a")
		began := time.Now().UTC()
		j.Note(Entry{Kind: Ownership, Cause: "takeover", Partitions: []int{1}, Seconds: 2})
		j.Note(Entry{Kind: Ownership, Cause: "takeover", Partitions: []int{7}, Seconds: 1})
		if list := read(t, j, ""); len(list) != 0 {
			t.Errorf("at once: %+v", list)
		}
		time.Sleep(mergeWindow)
		list := read(t, j, "")
		if len(list) != 1 {
			t.Fatalf("%+v", list)
		}
		want := Entry{ID: list[0].ID, Time: began, Node: "a", Kind: Ownership, Cause: "takeover", Count: 2, Partitions: []int{1, 7}, Seconds: 2}
		if !reflect.DeepEqual(list[0], want) {
			t.Errorf("%+v", list[0])
		}
		if more := read(t, j, list[0].ID); len(more) != 0 {
			t.Errorf("after the last: %+v", more)
		}
		time.Sleep(Kept + time.Minute)
		if list := read(t, j, ""); len(list) != 0 {
			t.Errorf("a day later: %+v", list)
		}
	})
}

// A day of events fits at any rate, and the counts add up.
func TestDayOfErrorsYieldsFewEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := New("a")
		noted := 0
		for range 24 * 60 * 60 {
			time.Sleep(time.Second)
			for _, cause := range []string{"peer", "gone"} {
				j.Note(Entry{Kind: Closed, Cause: cause, Count: 3})
				noted += 3
			}
		}
		sum := 0
		list := j.Take(true)
		for _, e := range list {
			sum += e.Count
		}
		if sum != noted || len(list) > 2*200 {
			t.Errorf("%d events for %d closes, of %d", len(list), sum, noted)
		}
	})
}

func TestOverflowIsCountedAsOmitted(t *testing.T) {
	j := New("a")
	for n := range 10 * maxCauses {
		j.Note(Entry{Kind: Node, Cause: "joined", Subject: fmt.Sprint(n)})
	}
	list := j.Take(true)
	out := 0
	for _, e := range list {
		if e.Kind == LeftOut {
			out += e.Count
		}
	}
	if len(list) > maxCauses+1 || out != 9*maxCauses {
		t.Errorf("%d events, and %d left out", len(list), out)
	}
}

// A refused tab pauses between its attempts for longer than the first windows.
func TestRetriesOfARefusedTabAreMerged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := New("a")
		const attempts = 60
		var list []Entry
		for n := range attempts * 9 {
			if n%9 == 0 {
				j.Note(Entry{Kind: Refused, Cause: "banned"})
			}
			time.Sleep(time.Second)
			list = append(list, j.Take(false)...)
		}
		list = append(list, j.Take(true)...)
		sum := 0
		for _, e := range list {
			sum += e.Count
		}
		if sum != attempts || len(list) > 12 {
			t.Errorf("%d events for %d refusals", len(list), sum)
		}
	})
}

func TestEventsOfNodesOutlastOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := New("a")
		note := func(kind Kind, n int) {
			for range n {
				j.Note(Entry{Kind: kind, Cause: fmt.Sprint(time.Now().Unix() % 50)})
				time.Sleep(3 * time.Second)
			}
		}
		note(Node, 1)
		note(Closed, 2*Most)
		if list := read(t, j, ""); len(list) > Most || list[0].Kind != Node {
			t.Errorf("%d events, the first of which is %+v", len(list), list[0])
		}
		note(Node, 2*Most)
		if list := read(t, j, ""); len(list) > Most {
			t.Errorf("%d events", len(list))
		}
	})
}
