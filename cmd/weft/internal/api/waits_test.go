package api

import (
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"
)

func TestDelayIsExplainedOnceWithinSeconds(t *testing.T) {
	const healthy, failing = `{"findings":[{"severity":"warning","effect":"Unrelated."}]}`, `{"findings":[{"severity":"critical","effect":"Not saved","cause":"Redis is full"}]}`
	for name, c := range map[string]struct {
		health string // "" if it never answers
		takes  time.Duration
		status int
		want   []string
	}{
		"requests time out": {failing, 30 * time.Second, http.StatusGatewayTimeout, []string{"Not saved: Redis is full"}},
		"they are refused":  {healthy, 0, http.StatusServiceUnavailable, []string{"no memory"}},
		"the server hangs":  {"", time.Minute, http.StatusOK, []string{"the server at weft.invalid does not answer"}},
		"they are large":    {healthy, time.Minute, http.StatusOK, nil},
		"they are quick":    {failing, time.Second, http.StatusOK, nil},
	} {
		server := func(r *http.Request) (*http.Response, error) {
			switch {
			case r.URL.Path != "/v1/health":
				time.Sleep(c.takes)
				return answer(c.status, `{"status":503,"detail":"no memory"}`)
			case c.health == "":
				<-r.Context().Done()
				return nil, r.Context().Err()
			}
			return answer(http.StatusOK, c.health)
		}
		importing(t, server, func(t *testing.T, client *Client) {
			var early, all []string
			began := time.Now()
			client.Waits = &Waits{Report: func(why string) {
				if all = append(all, why); time.Since(began) <= 5*time.Second {
					early = all
				}
			}}
			var requests sync.WaitGroup
			for range 10 {
				requests.Go(func() { _, _ = client.RulesMode(t.Context()) })
			}
			requests.Wait()
			if !slices.Equal(early, c.want) || !slices.Equal(all, c.want) {
				t.Errorf("%s: %q in the first seconds, and %q in all; want %q", name, early, all, c.want)
			}
		})
	}
}
