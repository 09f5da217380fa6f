package docker

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/testutil/poll"
)

// A herd of published clients with expired tokens retries forever; see ../node/herd.mjs. Its cost
// is measured once the retry rate is steady.
const (
	herdClients = 1000
	quickTries  = 5 // of each client; its later ones are at least 8 seconds apart
	herdPeriod  = 30 * time.Second
	herdPerSec  = 120 // limit for a server or the application behind it
)

// herdStats holds a herd's totals since it started.
type herdStats struct {
	Tried, Opened, Closed int
	Seconds               float64
}

// measureHerd starts a herd and returns count's increase per second in the steady state.
func measureHerd(t *testing.T, url string, count func() float64) (perSecond float64) {
	t.Helper()
	herd := startClients(t, 2*time.Minute, "../node/herd.mjs", "WEFT_URL="+url, fmt.Sprint("HERD_CLIENTS=", herdClients))
	var began, ended herdStats
	at := func(s *herdStats, reached func() bool) float64 {
		poll.Within(t, 2*time.Minute, "the herd to go on trying", func() bool {
			herd.stats(t, s)
			return reached()
		})
		return count()
	}
	before := at(&began, func() bool { return began.Closed >= quickTries*herdClients })
	after := at(&ended, func() bool { return ended.Seconds >= began.Seconds+herdPeriod.Seconds() })
	herd.stats(t, &ended) // the period must include all that was counted, however long counting took
	if ended.Opened > 0 {
		t.Errorf("%d sockets opened for a token that has expired", ended.Opened)
	}
	if ended.Tried < 2*herdClients {
		t.Errorf("%d clients tried only %d times, too few for a herd", herdClients, ended.Tried)
	}
	seconds := ended.Seconds - began.Seconds
	t.Logf("%d clients tried %.0f times a second, %.0f were counted", herdClients, float64(ended.Tried-began.Tried)/seconds, (after-before)/seconds)
	return (after - before) / seconds
}

func TestHerdOfRefusedClients(t *testing.T) {
	t.Run("is kept out", func(t *testing.T) {
		t.Parallel() // both subtests are slow
		testHerdIsRefused(t)
	})
	t.Run("rarely calls the application", func(t *testing.T) {
		t.Parallel()
		testHerdRetriesSeldom(t)
	})
}

// testHerdIsRefused runs a herd through the balancer while a valid client edits.
func testHerdIsRefused(t *testing.T) {
	network := newNetwork(t)
	node := startWeft(t, "weft-1", network, "WEFT_STORE=memory")
	b := startHAProxy(t, network, node)
	honest := dial(t, b.URL(), "r", "honest")
	worked, stop := context.WithCancel(t.Context())
	var worst time.Duration
	var working sync.WaitGroup
	working.Go(func() {
		for i := 0; worked.Err() == nil; i++ {
			began := time.Now()
			exchangeOn(t, honest, fmt.Sprint("m", i)) // also answers pings
			worst = max(worst, time.Since(began))
			time.Sleep(100 * time.Millisecond) // a user's pace
		}
	})
	defer working.Wait()
	defer stop()
	const refused = `weft_upgrades_refused_total{reason="expired_token"}`
	rate := measureHerd(t, b.URL(), func() float64 { return node.metric(t, refused) })
	if rate == 0 || rate > herdPerSec {
		t.Errorf("%.0f refusals a second, want some and at most %d", rate, herdPerSec)
	}
	stop()
	working.Wait()
	t.Logf("meanwhile somebody else's edits were acknowledged within %v", worst.Round(time.Millisecond))
}

// testHerdRetriesSeldom measures the webhook calls caused by 1000 rejected tokens.
func testHerdRetriesSeldom(t *testing.T) {
	var asked atomic.Int64
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked.Add(1)
		w.WriteHeader(http.StatusUnauthorized)
	}))
	t.Cleanup(hook.Close)
	public := fmt.Sprintf("%s:%d", loopback, freePort(t))
	node := runBinary(t, nil, "--store", "memory", "--listen", public, "--auth-webhook-url", hook.URL)
	node.awaitReady(t)
	rate := measureHerd(t, "ws://"+public+"/", func() float64 { return float64(asked.Load()) })
	if asked.Load() < herdClients {
		t.Errorf("the webhook was asked %d times about %d tokens", asked.Load(), herdClients)
	}
	if rate > herdPerSec {
		t.Errorf("the webhook was asked %.0f times a second, want at most %d", rate, herdPerSec)
	}
}
