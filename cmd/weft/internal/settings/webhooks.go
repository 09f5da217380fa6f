package settings

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/weftsync/weft/room/webhook"
)

// Webhooks configures the endpoints that receive room events.
type Webhooks struct {
	Endpoints    []webhook.Endpoint
	AllowPrivate bool
	// File and SecretFile are the sources of Endpoints and are reread when they change. At most one
	// is set.
	File, SecretFile *File

	url, secretFile, file string
}

// Wanted reports whether webhooks are configured.
func (w *Webhooks) Wanted() bool { return w.File != nil || w.SecretFile != nil }

func (w *Webhooks) settings(interval *time.Duration) []*Setting {
	return []*Setting{
		{Name: "webhooks-file", Kind: Text(&w.file, "FILE"),
			Usage: "YAML list of endpoints that receive room events: {url, secret: whsec_…, events, rooms}; events (such as session.joined or room.*) and room patterns both default to all. Reloaded when it changes"},
		{Name: "webhooks", Kind: FileContent("YAML"), Secret: true,
			Usage: "the content of a webhooks-file, for platforms that cannot mount files"},
		{Name: "webhook-url", Kind: Trimmed(&w.url, "URL"), Secret: true,
			Usage: "send all events to this one endpoint instead; needs webhook-secret-file or webhook-secret"},
		{Name: "webhook-secret-file", Kind: Text(&w.secretFile, "FILE"),
			Usage: "file with the secret that signs requests to webhook-url: whsec_ followed by 24 to 64 bytes in base64; during rotation, two secrets, one per line. Reloaded when it changes"},
		{Name: "webhook-secret", Kind: FileContent("SECRET"), Secret: true,
			Usage: "the signing secret for webhook-url; during rotation, two secrets with a space between them"},
		{Name: "webhook-allow-private", Kind: Switch(&w.AllowPrivate), Default: "false",
			Usage: "also allow webhooks to this machine and to private networks"},
		{Name: "webhook-interval", Kind: Duration(interval, minDuration), Default: "5s",
			Usage: "minimum interval between a room's document change events"},
	}
}

// WithSecret returns the single endpoint named by webhook-url, with the secrets in content.
func (w *Webhooks) WithSecret(content []byte) ([]webhook.Endpoint, error) {
	secret := strings.Join(Lines(content), " ")
	if err := webhook.CheckSecret(secret); err != nil {
		return nil, err
	}
	return []webhook.Endpoint{{URL: w.url, Secret: secret}}, nil
}

// check finds conflicting settings.
func (w *Webhooks) check(t Table) error {
	switch {
	case w.url != "" && w.SecretFile == nil:
		return t.find("webhook-url").Invalid("needs a webhook-secret-file or a webhook-secret")
	case w.url == "" && w.SecretFile != nil:
		return w.SecretFile.Setting.Invalid("has no effect without webhook-url")
	case w.url != "" && w.File != nil:
		return t.find("webhook-url").Invalid("cannot be set together with %s: list the URL there", w.File.Setting.Name)
	case w.url != "" && len(w.Endpoints) > 0:
		if err := w.Endpoints[0].Validate(); err != nil {
			return t.find("webhook-url").refuse(errors.New("does not begin with https:// or http:// and a host"))
		}
		if err := w.Endpoints[0].Deliverable(w.AllowPrivate); err != nil {
			s := t.find("webhook-url")
			s.warnings = append(s.warnings, deliveryAdvice(err))
		}
	}
	return nil
}

// undeliverable warns of the endpoints in a file that would get no events. That is no error: the
// rooms and the other endpoints work.
func (w *Webhooks) undeliverable(content []byte) (warnings []string) {
	list, _ := webhook.ParseEndpoints(content) // its error is reported where the list is used
	for n, e := range list {
		if err := e.Deliverable(w.AllowPrivate); err != nil {
			warnings = append(warnings, fmt.Sprintf("endpoint %d: %s", n+1, deliveryAdvice(err)))
		}
	}
	return warnings
}

// deliveryAdvice says what to do about an error of [webhook.Endpoint.Deliverable].
func deliveryAdvice(err error) string {
	if errors.Is(err, webhook.ErrPrivate) {
		return err.Error() + ": set --webhook-allow-private or WEFT_WEBHOOK_ALLOW_PRIVATE=true"
	}
	return err.Error()
}
