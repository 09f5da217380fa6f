package webhook

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/weftsync/weft/room"
)

// Endpoint is where events are sent.
type Endpoint struct {
	URL string `yaml:"url"`
	// Secret signs the requests: whsec_ followed by 24 to 64 bytes in base64. During rotation there
	// may be several, separated by spaces. Each adds a signature, and the endpoint needs to know
	// only one.
	Secret string `yaml:"secret"`
	// Events are the kinds to send, such as room.created, or room.* for a whole group. Empty means
	// all.
	Events []string `yaml:"events"`
	// Rooms are [path.Match] patterns for the rooms whose events are sent. Empty means all.
	Rooms []string `yaml:"rooms"`
}

// Name identifies the endpoint in storage and output. It is the host plus a short hash of the path,
// because the path, like the user info and query, may hold credentials. Changing the user info or
// query does not change the name.
func (e *Endpoint) Name() string {
	u, err := url.Parse(e.URL)
	if err != nil {
		return ""
	}
	sum := sha256.Sum256([]byte(u.Scheme + " " + u.Host + " " + u.Path))
	return u.Host + "-" + hex.EncodeToString(sum[:4])
}

// Wants reports whether an event is for the endpoint.
func (e *Endpoint) Wants(event *Event) bool {
	return anyMatches(e.Events, string(event.Kind)) && anyMatches(e.Rooms, event.Room)
}

func anyMatches(patterns []string, name string) bool {
	return len(patterns) == 0 || slices.ContainsFunc(patterns, func(p string) bool {
		ok, err := path.Match(p, name)
		return ok && err == nil
	})
}

// Secret lengths in bytes, per Standard Webhooks.
const minSecret, maxSecret = 24, 64

// Validate checks the endpoint. The error never contains the secret.
func (e *Endpoint) Validate() error {
	for _, field := range endpointFields {
		if err := e.check(field); err != nil {
			return err
		}
	}
	return nil
}

// endpointFields are the fields of an endpoint in a file. The first two are required.
var endpointFields = []string{"url", "secret", "events", "rooms"}

func (e *Endpoint) check(field string) error {
	switch field {
	case "url":
		if u, err := url.Parse(e.URL); err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" {
			return errors.New("url must begin with https:// or http://")
		}
	case "secret":
		if err := CheckSecret(e.Secret); err != nil {
			return fmt.Errorf("secret %w", err)
		}
	case "events":
		for _, pattern := range e.Events {
			if !slices.ContainsFunc(Kinds, func(k room.NoticeKind) bool { return anyMatches([]string{pattern}, string(k)) }) {
				return fmt.Errorf("events has %q, which is not a known event", pattern)
			}
		}
	case "rooms":
		for _, pattern := range e.Rooms {
			if _, err := path.Match(pattern, ""); err != nil {
				return fmt.Errorf("rooms has %q, which is not a valid pattern", pattern)
			}
		}
	}
	return nil
}

// CheckSecret checks an endpoint's secret. The error completes the sentence "the secret …".
func CheckSecret(secret string) error {
	all := strings.Fields(secret)
	if len(all) == 0 {
		return errors.New("is empty")
	}
	for _, one := range all {
		if err := checkOne(one); err != nil {
			return err
		}
	}
	return nil
}

func checkOne(secret string) error {
	if !strings.HasPrefix(secret, "whsec_") {
		return errors.New("does not begin with whsec_")
	}
	if _, err := standardwebhooks.NewWebhook(secret); err != nil {
		return errors.New("is not whsec_ followed by base64")
	}
	if n := len(strings.TrimRight(secret, "=")) - len("whsec_"); n*3/4 < minSecret || n*3/4 > maxSecret {
		return fmt.Errorf("does not have %d to %d bytes in base64; make one with: echo whsec_$(openssl rand -base64 32)", minSecret, maxSecret)
	}
	return nil
}
