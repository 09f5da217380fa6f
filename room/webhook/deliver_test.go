package webhook

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/room"
)

const testSecret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwMfKQ9r8GKYqr"

// receiver is an endpoint that records requests and responds as the test directs.
type receiver struct {
	answer func(id, body string) (status int, err error) // nil accepts everything
	log    *slog.Logger                                  // the sender's
	header http.Header                                   // of every response

	mu    sync.Mutex
	tries []try
}

type try struct {
	at   time.Time
	id   string
	body string
	took bool
}

func (r *receiver) RoundTrip(q *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(q.Body)
	if err != nil {
		return nil, err
	}
	signer, err := standardwebhooks.NewWebhook(testSecret)
	if err != nil {
		return nil, err
	}
	if err := signer.VerifyIgnoringTimestamp(body, q.Header); err != nil { // synctest's clock is not the library's
		return nil, err
	}
	status := http.StatusNoContent
	if r.answer != nil {
		status, err = r.answer(q.Header.Get("webhook-id"), string(body))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tries = append(r.tries, try{time.Now(), q.Header.Get("webhook-id"), string(body), err == nil && status < 300})
	if err != nil {
		return nil, err
	}
	return &http.Response{StatusCode: status, Body: http.NoBody, Header: r.header, Request: q}, nil
}

// of returns the delivery attempts for one room, or for all rooms.
func (r *receiver) of(room string) (list []try) {
	r.mu.Lock()
	defer r.mu.Unlock()
	member := fmt.Sprintf(`"room":%q`, room)
	for _, t := range r.tries {
		if room == "" || strings.Contains(t.body, member) {
			list = append(list, t)
		}
	}
	return list
}

// taken returns the number of different events that were accepted.
func (r *receiver) taken() int {
	ids := map[string]bool{}
	for _, t := range r.of("") {
		if t.took {
			ids[t.id] = true
		}
	}
	return len(ids)
}

// sending delivers q to r until stop is called.
func sending(t *testing.T, q *File, r *receiver, endpoints ...Endpoint) (s *Sender, stop func()) {
	t.Helper()
	s, err := NewSender(Config{Logger: r.log})
	if err != nil {
		t.Fatal(err)
	}
	s.client = &http.Client{Transport: r}
	if endpoints == nil {
		endpoints = []Endpoint{{URL: "https://app.example/hooks", Secret: testSecret}}
	}
	s.SetEndpoints(endpoints)
	ctx, cancel := context.WithCancel(t.Context())
	var task sync.WaitGroup
	task.Go(func() { s.Deliver(ctx, q, q.Woken()) })
	return s, func() {
		cancel()
		task.Wait()
	}
}

func openQueue(t *testing.T, dir string) *File {
	t.Helper()
	q, err := OpenFile(dir, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	return q
}

func closeQueue(t *testing.T, q *File) {
	t.Helper()
	if err := q.Close(); err != nil {
		t.Error(err)
	}
}

// happen appends the nth event of a room.
func happen(q *File, id string, n int) {
	now := meta.Clock(time.Now())
	notice := room.Notice{Kind: room.DocumentChanged, Sequence: now, At: now, From: int64(n - 1), To: int64(n)}
	q.Append(id, room.NoticeMark{Last: now, Changed: int64(n), Created: true}, []room.Notice{notice})
}

// Operators must learn that an endpoint is down long before its events run out of retries.
func TestFailingEndpointIsLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := openQueue(t, t.TempDir())
		defer closeQueue(t, q)
		var log strings.Builder
		r := &receiver{log: slog.New(slog.NewTextHandler(&log, nil)), answer: func(string, string) (int, error) { return 500, nil }}
		_, stop := sending(t, q, r)
		for n := range 20 {
			happen(q, fmt.Sprint("room", n), 1)
		}
		time.Sleep(time.Minute)
		stop()
		if got := log.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "endpoint=app.example-") || !strings.Contains(got, "500") {
			t.Errorf("logged %q", got)
		}
	})
}

// Neither a busy room nor a flood of refused clients delays other rooms' events.
func TestBusyRoomDoesNotBlockOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := openQueue(t, t.TempDir())
		defer closeQueue(t, q)
		r := &receiver{answer: func(string, string) (int, error) {
			time.Sleep(300 * time.Millisecond)
			return 200, nil
		}}
		_, stop := sending(t, q, r)
		defer stop()
		for n := range 3000 {
			happen(q, "busy", n+1)
		}
		for second := range 60 {
			for n := range 100 {
				q.Refused(fmt.Sprintf("room %d %d", second, n), Refusals{Count: 1, Reason: "unauthorized"})
			}
			time.Sleep(time.Second)
		}
		began := time.Now()
		happen(q, "quiet", 1)
		time.Sleep(10 * time.Second)
		if fromIdle := r.of("quiet"); len(fromIdle) != 1 || fromIdle[0].at.Sub(began) > 2*time.Second {
			t.Errorf("an idle room's event was delayed: %v, since %v", fromIdle, began)
		}
	})
}

// A room whose events are rejected does not block other rooms, however busy it is.
func TestFailingRoomDoesNotBlockOthers(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	synctest.Test(t, func(t *testing.T) {
		q := openQueue(t, t.TempDir())
		defer closeQueue(t, q)
		r := &receiver{answer: func(_, body string) (int, error) {
			if strings.Contains(body, `"room":"bad"`) {
				return 500, nil
			}
			return 200, nil
		}}
		_, stop := sending(t, q, r)
		defer stop()
		for n := range 200 {
			happen(q, "bad", n+1)
		}
		for n := range 25_000 {
			happen(q, fmt.Sprint("room ", n%50), n+1)
		}
		time.Sleep(time.Second)
		happen(q, "quiet", 1)
		time.Sleep(time.Second)
		if n := len(r.of("quiet")); n != 1 {
			t.Error("an idle room's event waited behind a rejected one")
		}
		time.Sleep(time.Minute)
		if n, _ := q.ledger.minDone(); n < 25_200 {
			t.Errorf("the queue is kept from event %d on", n)
		}
	})
}

func TestRetrySchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := openQueue(t, t.TempDir())
		defer closeQueue(t, q)
		r := &receiver{answer: func(_, body string) (int, error) {
			if strings.Contains(body, `"from":0`) {
				return 500, nil
			}
			return 200, nil
		}}
		s, stop := sending(t, q, r)
		defer stop()
		began := time.Now()
		happen(q, "a", 1) // never accepted
		happen(q, "a", 2)
		happen(q, "b", 2)
		time.Sleep(time.Minute)
		if a := r.of("a"); len(a) != 4 || a[0].id != a[2].id || !a[3].took || a[3].at.Sub(began).Round(time.Second) != 5*time.Second {
			t.Errorf("an event holds back others for longer than three tries: %v", a)
		}
		if b := r.of("b"); len(b) != 1 || b[0].at.Sub(began) > time.Second {
			t.Errorf("another room waits: %v", b)
		}
		if n, oldest := s.metrics.total(); n != 1 || time.Since(oldest).Round(time.Second) != time.Minute {
			t.Errorf("%d events are queued, the oldest %v", n, time.Since(oldest))
		}

		time.Sleep(48 * time.Hour)
		var waits []time.Duration
		var last time.Time
		for _, x := range r.of("a") {
			if strings.Contains(x.body, `"from":0`) {
				if !last.IsZero() {
					waits = append(waits, x.at.Sub(last).Round(time.Second))
				}
				last = x.at
			}
		}
		if !slices.Equal(waits, schedule) {
			t.Errorf("it was retried after %v, want %v", waits, schedule)
		}
		failed, all, err := q.Parked(t.Context(), s.targets[0].name, Failed, 10)
		if err != nil || all != 1 || failed[0].Tries != len(schedule)+1 || failed[0].Error != "answered 500 Internal Server Error" {
			t.Errorf("%+v has failed: %v", failed, err)
		}
		time.Sleep(failedRetention)
		if _, all, _ := q.Parked(t.Context(), s.targets[0].name, Failed, 10); all != 0 {
			t.Error("it is still kept after a week")
		}
	})
}

// Events parked during an outage do not wait for hours after it ends.
func TestEndpointRecovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := openQueue(t, t.TempDir())
		defer closeQueue(t, q)
		down := true
		r := &receiver{}
		r.answer = func(string, string) (int, error) {
			if down {
				return 0, errors.New("connection refused")
			}
			return 200, nil
		}
		_, stop := sending(t, q, r)
		defer stop()
		for n := range 5 {
			happen(q, "a", n+1)
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		down = false
		happen(q, "a", 6)
		time.Sleep(time.Second)
		taken := map[string]bool{}
		for _, x := range r.of("a") {
			if x.took {
				taken[x.id] = true
			}
		}
		if len(taken) != 6 {
			t.Errorf("%d of 6 events have arrived", len(taken))
		}
	})
}

func TestGoneEndpointGetsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		q := openQueue(t, dir)
		status := 410
		r := &receiver{}
		r.answer = func(string, string) (int, error) { return status, nil }
		s, stop := sending(t, q, r)
		events := 0
		expectDeliveries := func(want int) {
			t.Helper()
			for range 3 {
				events++
				happen(q, "a", events)
				time.Sleep(time.Hour)
			}
			synctest.Wait()
			list, err := (&Desk{Sender: s, Queues: func() []Queue { return []Queue{q} }}).List(t.Context())
			if got := len(r.of("a")); got != want || !q.Empty() || err != nil || list[0].Off != (status == 410) {
				t.Errorf("delivered %d times, want %d; %+v: %v", got, want, list, err)
			}
		}
		restart := func(endpoints ...Endpoint) {
			stop()
			closeQueue(t, q)
			q = openQueue(t, dir)
			s, stop = sending(t, q, r, endpoints...)
		}
		expectDeliveries(1)
		restart()
		expectDeliveries(1)
		restart() // this time from a compacted ledger
		expectDeliveries(1)

		same := []Endpoint{s.targets[0].Endpoint}
		s.SetEndpoints(same) // editing the file asks for another attempt
		expectDeliveries(2)
		restart()
		expectDeliveries(2)
		status = 200
		changed := same[0]
		changed.Events = []string{"document.*"}
		restart(changed)
		expectDeliveries(5)
		restart(same...) // the old settings, but their 410 no longer applies
		expectDeliveries(8)
		stop()
		closeQueue(t, q)
	})
}

func TestEndpointFiltersEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := openQueue(t, t.TempDir())
		defer closeQueue(t, q)
		r := &receiver{}
		_, stop := sending(t, q, r, Endpoint{URL: "https://a.example", Secret: testSecret, Events: []string{"session.*"}, Rooms: []string{"team-*"}})
		defer stop()
		for _, id := range []string{"team-1", "other", "team-2"} {
			happen(q, id, 1)
			q.Refused(id, Refusals{Count: 3, Reason: "bad_token", Client: "c"})
		}
		time.Sleep(time.Second)
		var got []string
		for _, x := range r.of("") {
			got = append(got, x.body[strings.Index(x.body, `"data"`):strings.Index(x.body, `,"sequence"`)])
		}
		slices.Sort(got)
		if want := []string{`"data":{"room":"team-1"`, `"data":{"room":"team-2"`}; !slices.Equal(got, want) || !q.Empty() {
			t.Errorf("it got %q", got)
		}
		if body := r.of("team-1")[0].body; !strings.HasPrefix(body, `{"type":"session.refused","timestamp":"`) || !strings.HasSuffix(body, `,"clientId":"c","count":3,"reason":"bad_token"}}`) {
			t.Error(body)
		}
	})
}

// Whatever the endpoint responds and however often the process restarts, every event arrives,
// always with the same id and body. Events that were not parked arrive in order within their room.
func TestEveryEventArrives(t *testing.T) {
	seeds := uint64(20)
	if testing.Short() {
		seeds = 1
	}
	for seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel() // it mostly waits for the disk
			synctest.Test(t, func(t *testing.T) { everyEventArrives(t, seed) })
		})
	}
}

func everyEventArrives(t *testing.T, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 2))
	var mu sync.Mutex
	roll := func(n int) int {
		mu.Lock()
		defer mu.Unlock()
		return rng.IntN(n)
	}
	failureRate := 0
	r := &receiver{}
	r.answer = func(string, string) (int, error) {
		time.Sleep(time.Duration(roll(300)) * time.Millisecond)
		if roll(10) < failureRate {
			return 503, nil
		}
		return 200, nil
	}
	dir, appended, all := t.TempDir(), map[string]int{}, 0
	for range 6 {
		failureRate = roll(10) // while no sender is running
		q := openQueue(t, dir)
		s, stop := sending(t, q, r)
		for range 20 + roll(100) {
			id := fmt.Sprint("room", roll(5))
			appended[id]++
			all++
			happen(q, id, appended[id])
			time.Sleep(time.Duration(roll(200)) * time.Millisecond)
		}
		if roll(3) == 0 {
			s.SetEndpoints([]Endpoint{s.targets[0].Endpoint})
		}
		stop()
		closeQueue(t, q)
	}
	failureRate = 0
	q := openQueue(t, dir)
	_, stop := sending(t, q, r)
	for late := time.Now().Add(24 * time.Hour); r.taken() < all && time.Now().Before(late); {
		time.Sleep(time.Minute)
	}
	stop()
	closeQueue(t, q)

	for id, n := range appended {
		first, bodies, got := map[string]int{}, map[string]string{}, 0
		for at, x := range r.of(id) {
			if bodies[x.id] != "" && bodies[x.id] != x.body {
				t.Fatalf("the body of %s changed: %s, then %s", x.id, bodies[x.id], x.body)
			}
			bodies[x.id] = x.body
			if _, known := first[x.id]; !known {
				first[x.id] = at
				got++
				if !strings.Contains(x.body, fmt.Sprintf(`"to":%d}`, got)) {
					t.Fatalf("%s was first delivered as number %d", x.body, got)
				}
			}
		}
		taken := map[string]bool{}
		for _, x := range r.of(id) {
			if x.took {
				taken[x.id] = true
			}
		}
		if len(taken) != n {
			t.Errorf("%d of %d events of %s have arrived", len(taken), n, id)
		}
	}
}
