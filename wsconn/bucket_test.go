package wsconn

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"golang.org/x/time/rate"
)

// A bucket agrees with rate.Limiter for any sequence of takes.
func TestBucketMatchesReference(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 1))
		perSecond, burst := 1+r.IntN(1000), 1+r.IntN(20_000)
		q, b := newQuota(perSecond, burst), bucket{}
		other := rate.NewLimiter(rate.Limit(perSecond), int(q.burst))
		began, now := time.Now(), time.Duration(0)
		taken := 0
		for range 1000 {
			now += time.Duration(r.IntN(int(time.Second))) / time.Duration(1+r.IntN(1000))
			n := 1 + r.IntN(1+int(q.burst)/(1+r.IntN(100)))
			// At the boundary, the result depends on rate.Limiter's rounding.
			tokens := other.TokensAt(began.Add(now))
			if difference := tokens - float64(n); difference > -0.01 && difference < 0.01 {
				continue
			}
			want := other.AllowN(began.Add(now), n)
			if got := b.take(int64(n), q, int64(now)); got != want {
				t.Fatalf("seed %d: %d of %.2f at %v: %v, want %v", seed, n, tokens, now, got, want)
			}
			if want {
				taken++
			}
			if full := other.TokensAt(began.Add(now)) >= float64(q.burst); b.isFull(int64(now)) != full {
				t.Fatalf("seed %d: is full: %v, want %v", seed, !full, full)
			}
		}
		if taken == 0 {
			t.Errorf("seed %d: nothing was taken", seed)
		}
	}
	if b := (bucket{}); !b.take(1<<40, quota{}, 0) {
		t.Error("an unlimited bucket enforces a limit")
	}
	for _, perSecond := range []int{1, 1 << 30, 1 << 40, math.MaxInt} {
		for _, burst := range []int{0, 32 << 20, math.MaxInt} {
			var b bucket
			q := newQuota(perSecond, burst)
			now := int64(24 * time.Hour)
			if !b.take(1, q, now) || !b.take(min(q.burst-1, 32<<20), q, now) {
				t.Errorf("rate %d and burst %d do not admit one message", perSecond, burst)
			}
		}
	}
}
