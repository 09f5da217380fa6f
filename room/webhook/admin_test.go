package webhook

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestOperatorRetriesFailedEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := openQueue(t, t.TempDir())
		defer closeQueue(t, q)
		status := 500
		r := &receiver{}
		r.answer = func(string, string) (int, error) { return status, nil }
		s, stop := sending(t, q, r)
		defer stop()
		desk := &Desk{Sender: s, Queues: func() []Queue { return []Queue{q} }}
		happen(q, "a", 1)
		happen(q, "b", 1)
		time.Sleep(48 * time.Hour)
		all, err := desk.List(t.Context())
		if err != nil || len(all) != 1 || all[0].Failed != 2 || all[0].Waiting != 0 {
			t.Fatalf("%+v: %v", all, err)
		}
		failed, err := desk.Failed(t.Context(), Which{})
		if err != nil || len(failed) != 2 || failed[0].Endpoint != all[0].ID || failed[0].Error != "answered 500 Internal Server Error" {
			t.Fatalf("%+v: %v", failed, err)
		}
		if err := desk.Test(t.Context(), all[0].ID); err == nil {
			t.Error("a failed test delivery was reported as successful")
		}
		synctest.Wait()
		status = 200
		if n, err := desk.Replay(t.Context(), Which{Endpoint: all[0].ID, ID: failed[0].ID}); n != 1 || err != nil {
			t.Errorf("%d are retried: %v", n, err)
		}
		time.Sleep(time.Second)
		if got := r.of(failed[0].Room); !got[len(got)-1].took {
			t.Error("it was not retried at once")
		}
		if left, err := desk.Failed(t.Context(), Which{Endpoint: all[0].ID}); err != nil || len(left) != 1 || left[0].ID != failed[1].ID {
			t.Errorf("%+v are left: %v", left, err)
		}
		if err := desk.Test(t.Context(), all[0].ID); err != nil {
			t.Error(err)
		}
		if _, err := desk.Failed(t.Context(), Which{Endpoint: "other"}); !errors.Is(err, ErrNoEndpoint) {
			t.Errorf("unknown endpoint: %v", err)
		}
	})
}
