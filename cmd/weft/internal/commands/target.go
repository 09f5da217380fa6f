package commands

import (
	"fmt"
	"strings"

	client "github.com/weftsync/weft/cmd/weft/internal/api"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
)

// target is a running server that a command calls.
type target struct {
	client.Client
	url       *settings.Setting
	addresses settings.Addresses
}

func (s *target) group() settings.Group {
	s.url = &settings.Setting{Name: "api-url", Kind: settings.HTTPURL(&s.URL), Secret: true, Default: "http://127.0.0.1:9090",
		Usage: "API URL of any node (each answers for all rooms): its admin address or its --api-listen. If unset, it is taken from the server's settings, in --config or the variables"}
	return settings.Group{Heading: "Server", Settings: []*settings.Setting{
		s.url,
		{Name: "api-key", Kind: settings.APIKey(&s.Key), Secret: true,
			Usage: "API key, if the server requires one. Other users of the machine can see flags, so prefer the variable"},
	}}
}

// locate returns the [cli.Command.Locate] of a command that calls s, and has the command say why it waits or splits a room.
func (p program) locate(s *target) func(settings.Addresses) {
	return func(a settings.Addresses) {
		s.locate(a)
		s.Waits = &client.Waits{Report: func(why string) { noteWait(p.Stderr, why) }}
		s.OnParts = func(room string) {
			fmt.Fprintf(p.Stderr, "weft: room %s is too large for one request to this node, so it is sent in parts, as edits: see docs/reference/export.md#a-large-room\n", printable(room))
		}
	}
}

// locate takes the server's address from its own settings, unless api-url is set.
func (s *target) locate(a settings.Addresses) {
	s.addresses = a
	if !s.url.IsSet() {
		s.URL = settings.URL("http", a.API)
	}
}

// sameServer returns the flag, if any, that a printed command needs to reach this server.
func (s *target) sameServer() string {
	switch {
	case !s.url.IsSet() && s.addresses.ConfigFlag != "":
		return " --config " + shellWord(s.addresses.ConfigFlag)
	case s.url.From() == "--api-url" && !strings.Contains(s.URL, "@"): // that would be a password
		return " --api-url " + shellWord(s.URL)
	}
	return ""
}

// onBehalfOf is the flag of a command that changes a document.
func (s *target) onBehalfOf() *settings.Setting {
	return &settings.Setting{Name: "on-behalf-of", FlagOnly: true, Kind: utf8Text(&s.OnBehalfOf, "SUBJECT"),
		Usage: "the user you are acting for; the history records this user along with the API key"}
}
