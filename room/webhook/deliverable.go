package webhook

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// privateDomains are the endings of names that public DNS does not have.
var privateDomains = []string{".local", ".localdomain", ".internal", ".home.arpa", ".lan", ".svc"}

// endsInNumber matches hosts such as 127.1 and 0x7f000001, which some programs take for addresses.
var endsInNumber = regexp.MustCompile(`(^|\.)(\d+|0x[0-9a-f]*)$`)

// Deliverable returns the reason why a [Sender] would deliver nothing to a valid endpoint, as far
// as its URL shows: it looks up no name. The error wraps [ErrPrivate] if [Config.AllowPrivate]
// would help, and does not quote the URL.
func (e *Endpoint) Deliverable(allowPrivate bool) error {
	const never = "no event can be delivered, because "
	u, err := url.Parse(e.URL)
	if err != nil {
		return errors.New(never + "the URL cannot be used")
	}
	if port, err := strconv.ParseUint(u.Port(), 10, 16); u.Port() != "" && (err != nil || port == 0) {
		return errors.New(never + "its port is not between 1 and 65535")
	}
	host := strings.TrimSuffix(strings.ToLower(u.Hostname()), ".")
	endsIn := func(domain string) bool { return strings.HasSuffix(host, domain) }
	addr, err := netip.ParseAddr(u.Hostname())
	switch isAddr := err == nil; {
	case !isAddr && endsInNumber.MatchString(host):
		return errors.New(never + "its host is neither a name nor a whole IP address, such as 192.0.2.1")
	case allowPrivate || isAddr && isPublic(addr):
		return nil
	case isAddr || host == "" || host == "localhost" || endsIn(".localhost"):
		return fmt.Errorf(never+"%w", ErrPrivate)
	case !strings.Contains(host, ".") || slices.ContainsFunc(privateDomains, endsIn):
		return fmt.Errorf("its name is not a public one, and no event can be delivered if %w", ErrPrivate)
	}
	return nil
}
