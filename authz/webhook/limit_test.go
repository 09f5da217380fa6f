package webhook

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/authz"
)

// Existing sessions go first, and a flood from one address does not starve another.
func TestSlotsAreSharedFairly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limit := newLimit(1)
		if err := limit.Acquire(t.Context(), jobOf(authz.Info{})); err != nil {
			t.Fatal(err)
		}
		var mu sync.Mutex
		var came []string
		wait := func(ctx context.Context, name string, info authz.Info) {
			go func() {
				if err := limit.Acquire(ctx, jobOf(info)); err != nil {
					return
				}
				mu.Lock()
				came = append(came, name)
				mu.Unlock()
				limit.Release(jobOf(info))
			}()
			synctest.Wait()
		}
		from := func(address string) authz.Info { return authz.Info{Request: &http.Request{RemoteAddr: address + ":1"}} }
		behind := func(address string) authz.Info {
			info := from("10.0.0.1") // the proxy's address
			info.Address = netip.MustParseAddr(address)
			return info
		}
		gone, leave := context.WithCancel(t.Context())
		wait(t.Context(), "crowd 1", from("10.0.0.1"))
		wait(gone, "gone", from("10.0.0.1"))
		wait(t.Context(), "crowd 2", from("10.0.0.1"))
		wait(t.Context(), "crowd 3", from("10.0.0.1"))
		wait(t.Context(), "another", from("10.0.0.2"))
		wait(t.Context(), "by proxy", behind("192.0.2.1"))
		wait(t.Context(), "refresh", authz.Info{Refresh: true})
		leave()
		synctest.Wait()
		limit.Release(jobOf(authz.Info{}))
		synctest.Wait()
		if want := []string{"refresh", "crowd 1", "another", "by proxy", "crowd 2", "crowd 3"}; !slices.Equal(came, want) {
			t.Errorf("order = %q, want %q", came, want)
		}
		if running, waiting := limit.Jobs(); running != 0 || waiting != 0 {
			t.Errorf("%d slots are taken, %d calls wait", running, waiting)
		}
	})
}

// However many calls of one class there are, the other class gets a slot.
func TestSlotsAreReservedForTheOtherClass(t *testing.T) {
	for _, many := range []authz.Info{{}, {Refresh: true}} {
		limit := newLimit(8)
		for range 7 {
			if err := limit.Acquire(t.Context(), jobOf(many)); err != nil {
				t.Fatal(err)
			}
		}
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		if err := limit.Acquire(ended, jobOf(many)); !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		if err := limit.Acquire(ctx, jobOf(many)); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the last slot is taken, too: %v", err)
		}
		cancel()
		if err := limit.Acquire(t.Context(), jobOf(authz.Info{Refresh: !many.Refresh})); err != nil {
			t.Error(err)
		}
	}
}

// While one address holds all the slots it can get, another one need not wait for its calls to end.
func TestSlotsAreReservedForOtherAddresses(t *testing.T) {
	for _, refresh := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			limit := newLimit(32)
			take := func(address byte, refresh bool) bool {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				return limit.Acquire(ctx, jobOf(authz.Info{Refresh: refresh, Address: netip.AddrFrom4([4]byte{192, 0, 2, address})})) == nil
			}
			for take(1, refresh) {
			}
			if !take(2, refresh) {
				t.Error("another address got no slot")
			}
			if take(2, refresh) {
				t.Error("an address got two of the reserved slots")
			}
			for address := byte(3); take(address, refresh); address++ {
			}
			if !take(1, !refresh) {
				t.Error("the other class got no slot")
			}
		})
	}
}
