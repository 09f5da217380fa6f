package settings

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// Addresses says where a command finds the server that the same config file and variables describe. An address is HOST:PORT. It
// is empty if the server has none, or picks a free port.
type Addresses struct {
	Clients string // where browsers connect
	API     string
	Health  string // the address that says most about the server's health

	Named      bool   // a config file was given or an address was set, so a server is expected to answer
	ConfigFlag string // the value of --config, if the flag was given
}

// findAddresses reads the server's addresses as `weft serve` would from the variables and the config file.
func findAddresses(env map[string]string, config *Setting, file map[string]fileValue) (a Addresses, problems []error) {
	var o Server
	t := o.Table().Only([]string{"listen", "one-port", "admin-listen", "api-listen"})
	t.reset()
	noFlags := t.Flags()
	for _, s := range t.All() {
		text, source, ok := s.lookUp(noFlags, env, file)
		if !ok {
			continue
		}
		if err := s.setValue(text, source); err != nil {
			problems = append(problems, err)
		}
	}
	api := cmp.Or(o.APIListen, o.AdminListen)
	if o.OnePort {
		problems = append(problems, o.defaultToOnePort(t, env)...)
		api = o.Listen
	}
	a = Addresses{Clients: dialAddress(o.Listen), API: dialAddress(api)}
	a.Health = cmp.Or(dialAddress(o.AdminListen), a.API, a.Clients)
	a.Named = config.text != "" || slices.ContainsFunc(t.All(), (*Setting).isChosen)
	if config.from == "--"+configName {
		a.ConfigFlag = config.text
	}
	return a, problems
}

// dialAddress returns the address at which this machine reaches a listen address.
func dialAddress(listen string) string {
	host, port, err := net.SplitHostPort(listen)
	if number, _ := strconv.Atoi(port); err != nil || number == 0 {
		return ""
	}
	if ip, _ := netip.ParseAddr(host); host == "" || ip.IsUnspecified() {
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, port)
}

// URL returns the URL of one of the [Addresses], or "" if that is empty.
func URL(scheme, address string) string {
	if address == "" {
		return ""
	}
	return scheme + "://" + strings.Replace(address, "%", "%25", 1) // the zone of an IPv6 address
}
