package webhook

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

func TestRetryAfter(t *testing.T) {
	// A bubble's clock starts at midnight on 1 January 2000.
	for _, tc := range []struct {
		after, date string
		want        time.Duration
	}{
		{"120", "", 2 * time.Minute}, {"86400", "", maxRetryAfter}, {"99999999999999999999999", "", maxRetryAfter},
		{"Sat, 01 Jan 2000 00:03:00 GMT", "", 3 * time.Minute},
		{"Sat, 01 Jan 2000 05:01:00 GMT", "Sat, 01 Jan 2000 05:00:00 GMT", time.Minute},
		{"Fri, 31 Dec 9999 23:59:59 GMT", "", maxRetryAfter},
		{"Fri, 31 Dec 1999 23:59:59 GMT", "", 0}, {"-5", "", 0}, {"soon", "", 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			q := openQueue(t, t.TempDir())
			defer closeQueue(t, q)
			r := &receiver{header: http.Header{"Retry-After": {tc.after}, "Date": {tc.date}}}
			r.answer = func(string, string) (int, error) {
				if len(r.of("")) == 0 {
					return http.StatusTooManyRequests, nil
				}
				return http.StatusOK, nil // its Retry-After means nothing
			}
			_, stop := sending(t, q, r)
			defer stop()
			happen(q, "a", 1)
			time.Sleep(time.Second)
			happen(q, "a", 2)
			happen(q, "b", 1)
			time.Sleep(time.Hour)
			a, b := r.of("a"), r.of("b")
			if len(a) != 3 || len(b) != 1 || a[1].id != a[0].id {
				t.Fatalf("%s: %v", tc.after, r.of(""))
			}
			for _, next := range []try{a[1], a[2], b[0]} {
				if waited := next.at.Sub(a[0].at); waited < tc.want-time.Second/2 || waited > tc.want+2*time.Second {
					t.Errorf("%s: waited %s, want %s", tc.after, waited, tc.want)
				}
			}
		})
	}
}
