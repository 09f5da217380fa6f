package webhook

import (
	"errors"
	"strings"
	"testing"
)

func TestDeliverable(t *testing.T) {
	const fine, private, never = "fine", "private", "never"
	for host, want := range map[string]string{
		"app.example.com": fine, "app.example.com.:8443": fine, "203.0.114.1": fine, "[2606:4700::1111]:80": fine, "localhost.example.com": fine, "1.example": fine,
		"localhost:3000": private, "LocalHost.": private, "app.localhost": private, ":3000": private, "user:password@localhost": private,
		"127.0.0.1": private, "0.0.0.0": private, "10.1.2.3": private, "[::1]": private, "[::ffff:192.168.0.1]": private, "[fe80::1%25eth0]": private,
		"backend:3000": private, "host.docker.internal": private, "app.ns.svc": private, "app.ns.svc.cluster.local": private,
		"app.example.com:0": never, "localhost:65536": never, "127.1": never, "2130706433": never, "0x7f000001": never, "10.0.0.256": never,
	} {
		e := Endpoint{URL: "http://" + host + "/password"}
		err, got := e.Deliverable(false), never
		if err == nil {
			got = fine
		} else if errors.Is(err, ErrPrivate) {
			got = private
		}
		if got != want || err != nil && strings.Contains(err.Error(), "password") {
			t.Errorf("%s: %v, want %s", host, err, want)
		}
		if err := e.Deliverable(true); (err != nil) != (want == never) {
			t.Errorf("%s, with private addresses allowed: %v", host, err)
		}
	}
}
