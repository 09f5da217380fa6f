package jwtauth

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/authz/internal/call"
	"github.com/weftsync/weft/internal/flow"
)

const (
	// jwksCooldown is the minimum time between two fetches triggered by tokens, and the delay
	// before retrying a failed fetch. It keeps attackers from using forged tokens to make this
	// server flood the issuer.
	jwksCooldown = 10 * time.Second
	jwksMaxBytes = 1 << 20
	// jwksMaxKeys bounds the work for a token that does not name its key.
	jwksMaxKeys = 64
)

var (
	errCooldown = errors.New("the key set was fetched too recently to fetch again")
	errClosed   = errors.New("authz: jwt authorizer is closed")
)

// keySet holds the keys from a JWKS URL. One goroutine fetches the set periodically and on demand;
// close stops it and waits for it.
type keySet struct {
	// Fixed after construction.
	from     call.Endpoint
	client   *http.Client
	interval time.Duration
	timeout  time.Duration
	log      *slog.Logger
	stop     context.CancelFunc
	done     chan struct{} // closed when the goroutine has ended
	fetchNow chan struct{} // capacity 1: fetch the set now

	changes atomic.Uint64 // number of times the set has changed

	mu            sync.Mutex // guards the fields below
	keys          *keyRing
	hadKey        bool          // some fetch has returned a usable key
	err           error         // from the last fetch
	lastTriggered time.Time     // when a token last triggered a fetch
	pending       *fetchAttempt // the fetch that is requested but not started
	inFlight      *fetchAttempt // the fetch in progress
}

// fetchAttempt is one attempt to fetch the set. Its err is set before done is closed.
type fetchAttempt struct {
	done chan struct{}
	err  error
}

func startKeySet(ctx context.Context, from call.Endpoint, cfg Config, log *slog.Logger) *keySet {
	first := &fetchAttempt{done: make(chan struct{})}
	s := &keySet{
		from:     from,
		client:   call.NewClient(cfg.Transport, 1),
		interval: cmp.Or(max(0, cfg.JWKSInterval), defaultJWKSInterval),
		timeout:  cmp.Or(max(0, cfg.JWKSTimeout), defaultJWKSTimeout),
		log:      log,
		done:     make(chan struct{}),
		fetchNow: make(chan struct{}, 1),
		pending:  first,
	}
	// ctx covers only startup, and the set outlives it.
	own, stop := context.WithCancel(context.WithoutCancel(ctx))
	s.stop = stop
	go s.run(own)
	flow.Until(ctx, first.done)
	return s
}

func (s *keySet) close() {
	s.stop()
	<-s.done
	s.client.CloseIdleConnections()
}

func (s *keySet) run(ctx context.Context) {
	defer close(s.done)
	for next := time.Duration(0); flow.Sleep(ctx, next, s.fetchNow); {
		r := s.begin()
		keys, err := s.fetch(ctx)
		next = s.interval
		if err != nil {
			next = min(next, jwksCooldown)
			if ctx.Err() == nil { // otherwise the server is just shutting down
				s.log.WarnContext(ctx, "the JWKS could not be read; trying again", "url", s.from.Origin, "retry_in", next, "error", err)
			}
		}
		s.end(r, keys, err)
		if s.ready() != nil { // a server that is not ready gets no token that would trigger a fetch
			next = min(next, jwksCooldown)
		}
	}
}

// begin marks the requested fetch as running. Later requests get a new one, since they may need a
// key that is too recent for this fetch.
func (s *keySet) begin() *fetchAttempt {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inFlight, s.pending = s.pending, nil
	if s.inFlight == nil {
		s.inFlight = &fetchAttempt{done: make(chan struct{})}
	}
	return s.inFlight
}

func (s *keySet) end(r *fetchAttempt, keys *keyRing, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil {
		changed := s.keys == nil || !bytes.Equal(s.keys.text, keys.text)
		if s.keys = keys; changed {
			s.changes.Add(1)
		}
		s.hadKey = s.hadKey || len(keys.keys) > 0
	}
	s.err, r.err, s.inFlight = err, err, nil
	close(r.done)
}

// ready returns why the set has never had a usable key, or nil if it has had one.
func (s *keySet) ready() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.hadKey:
		return nil
	case s.err != nil:
		return fmt.Errorf("authz: jwks from %s: %w", s.from.Origin, s.err)
	case s.keys == nil:
		return fmt.Errorf("authz: jwks from %s: no answer yet", s.from.Origin)
	}
	return fmt.Errorf("authz: jwks from %s: the set has no key that can verify a token", s.from.Origin)
}

// current returns the known keys, fetching them first if there are none.
func (s *keySet) current(ctx context.Context) (*keyRing, error) {
	s.mu.Lock()
	keys := s.keys
	s.mu.Unlock()
	if keys != nil {
		return keys, nil
	}
	return s.refreshed(ctx, nil)
}

// refreshed returns keys newer than old, fetching them if necessary. It returns errCooldown if the
// last fetch was too recent for another.
func (s *keySet) refreshed(ctx context.Context, old *keyRing) (*keyRing, error) {
	s.mu.Lock()
	if s.keys != old { // a fetch finished while the caller tried the old keys
		defer s.mu.Unlock()
		return s.keys, nil
	}
	r, err := s.requestLocked()
	s.mu.Unlock()
	if err != nil {
		return nil, err
	}
	select {
	case <-r.done:
	case <-ctx.Done():
		return nil, fmt.Errorf("authz: waiting for the jwks: %w", ctx.Err())
	case <-s.done:
		return nil, errClosed
	}
	if r.err != nil {
		return nil, fmt.Errorf("authz: jwks from %s: %w", s.from.Origin, r.err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.keys, nil
}

// requestLocked returns the fetch to wait for.
func (s *keySet) requestLocked() (*fetchAttempt, error) {
	switch {
	case s.pending != nil:
		return s.pending, nil
	case time.Since(s.lastTriggered) >= jwksCooldown:
		s.lastTriggered = time.Now()
		s.pending = &fetchAttempt{done: make(chan struct{})}
		flow.Wake(s.fetchNow) // if a signal is pending, the goroutine will pick up s.pending
		return s.pending, nil
	case s.inFlight != nil:
		return s.inFlight, nil
	case s.err != nil:
		return nil, fmt.Errorf("authz: jwks from %s: %w", s.from.Origin, s.err)
	}
	return nil, errCooldown
}

// fetch fetches the set and keeps the keys that may verify a token.
func (s *keySet) fetch(ctx context.Context) (*keyRing, error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.from.Raw, nil)
	if err != nil {
		return nil, errors.New("request cannot be made")
	}
	req.Header.Set("Accept", "application/json")
	status, body, err := call.Do(s.client, req, jwksMaxBytes)
	switch {
	case err != nil:
		return nil, err
	case status != http.StatusOK:
		return nil, fmt.Errorf("answered with status %d", status)
	}
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if json.Unmarshal(body, &set) != nil || set.Keys == nil {
		return nil, errors.New("answer is not a JSON Web Key Set")
	}
	if len(set.Keys) > jwksMaxKeys {
		return nil, fmt.Errorf("key set holds %d keys, at most %d are read", len(set.Keys), jwksMaxKeys)
	}
	s.mu.Lock()
	known := s.keys
	s.mu.Unlock()
	ring, log := &keyRing{text: body}, s.log
	if known != nil && bytes.Equal(known.text, body) {
		log = slog.New(slog.DiscardHandler) // this set's problems have already been logged
	}
	for _, raw := range set.Keys {
		key, err := parseSetKey(raw)
		if err != nil {
			log.WarnContext(ctx, "a key in the JWKS is skipped; tokens signed with it are refused", "url", s.from.Origin, "id", key.id, "reason", err)
			continue
		}
		ring.keys = append(ring.keys, key)
	}
	// Accept an empty set: the issuer may have revoked every key.
	if len(ring.keys) == 0 {
		s.log.WarnContext(ctx, "the JWKS holds no key that can verify a token", "url", s.from.Origin, "count", len(set.Keys))
	}
	return ring, nil
}
