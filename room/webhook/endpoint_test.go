package webhook

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/room"
)

func TestEndpointsAreChecked(t *testing.T) {
	const good = "- url: https://u:p4ss@a.example/t0ken?key=k3y\n  secret: " + testSecret + "\n  events: [session.*, room.deleted]\n  rooms: ['team-*']\n"
	list, err := ParseEndpoints([]byte(good))
	if err != nil || len(list) != 1 {
		t.Fatal(err)
	}
	if name := list[0].Name(); !strings.HasPrefix(name, "a.example-") || strings.Contains(name, "t0ken") {
		t.Errorf("name = %s", name)
	}
	for text, want := range map[string]string{
		"url: https://a.example":   "is not a YAML list",
		"- uri: https://a.example": `line 1: endpoint 1: unknown field "uri"`,
		good + good:                "has two endpoints",
		strings.ReplaceAll(good, "https://u", "ftp://u"): "url must begin with",
		strings.ReplaceAll(good, "whsec_", ""):           "secret does not begin with whsec_",
		strings.ReplaceAll(good, "whsec_", "whsec_%"):    "secret is not whsec_ followed by base64",
		strings.ReplaceAll(good, "KYqr", "KYq!"):         "secret is not whsec_ followed by base64",
		strings.ReplaceAll(good, "MfKQ9r8G", ""):         "secret does not have 24 to 64 bytes",
		strings.ReplaceAll(good, testSecret, "''"):       "secret is empty",
		strings.ReplaceAll(good, "session.*", "join"):    `events has "join"`,
		strings.ReplaceAll(good, "team-*", "a["):         "rooms has",
	} {
		_, err := ParseEndpoints([]byte(text))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "KYqr") || strings.Contains(err.Error(), "p4ss") {
			t.Errorf("%s\n%v, want an error that it %s", text, err, want)
		}
	}
}

func TestPrivateAddresses(t *testing.T) {
	for address, public := range map[string]bool{
		"1.1.1.1": true, "203.0.114.1": true, "2606:4700::1111": true, "172.32.0.1": true,
		"127.0.0.1": false, "127.9.9.9": false, "10.0.0.1": false, "172.16.0.1": false, "192.168.1.1": false, "169.254.169.254": false,
		"0.0.0.0": false, "100.64.0.1": false, "198.18.0.1": false, "224.0.0.1": false, "255.255.255.255": false, "192.0.0.192": false,
		"::1": false, "::": false, "fe80::1%eth0": false, "fd00::1": false, "ff02::1": false, "::ffff:127.0.0.1": false, "::ffff:10.0.0.1": false,
		"64:ff9b::1.1.1.1": true, "64:ff9b:1::1.1.1.1": true, "64:ff9b::10.0.0.1": false, "64:ff9b::169.254.0.1": false, "64:ff9b::100.64.0.1": false,
		"64:ff9b::": false, "64:ff9b:1::192.168.0.1": false, "64:ff9b:1:a00:0:100:101:101": false,
		"64:ff9b::7f00:1": false, "2002:7f00:1::": false, "::127.0.0.1": false, "fec0::1": false,
	} {
		if got := isPublic(netip.MustParseAddr(address)); got != public {
			t.Errorf("%s is public: %v", address, got)
		}
	}
}

// Neither a host name nor a redirect can reach a forbidden address.
func TestPostsAvoidPrivateAddresses(t *testing.T) {
	called := 0
	inside := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		called++
		http.Redirect(w, r, "/elsewhere", http.StatusTemporaryRedirect)
	}))
	defer inside.Close()
	byName := strings.Replace(inside.URL, "127.0.0.1", "localhost", 1)
	event := &Event{Room: "r", Notice: room.Notice{Kind: room.RoomCreated}}
	for _, url := range []string{inside.URL, byName} {
		if err := post(t.Context(), newClient(false, time.Minute), &Endpoint{URL: url, Secret: testSecret}, event); err == nil || err.Error() != ErrPrivate.Error() || called > 0 {
			t.Errorf("%s: %v", url, err)
		}
	}
	client := newClient(true, time.Minute)
	defer client.CloseIdleConnections()
	if err := post(t.Context(), client, &Endpoint{URL: inside.URL, Secret: testSecret}, event); err == nil || err.Error() != "answered 307 Temporary Redirect" || called != 1 {
		t.Errorf("after %d calls: %v", called, err)
	}
}

// During rotation, an endpoint may know either secret.
func TestSigningWithTwoSecrets(t *testing.T) {
	const other = "whsec_QUJDREVGR0hJSktMTU5PUFFSU1RVVldYWVphYmNkZWY="
	r := &receiver{}
	client := &http.Client{Transport: r}
	for _, secret := range []string{other + " " + testSecret, testSecret} {
		if err := CheckSecret(secret); err != nil {
			t.Error(err)
		}
		if err := post(t.Context(), client, &Endpoint{URL: "https://a.example", Secret: secret}, &Event{}); err != nil {
			t.Error(err)
		}
	}
	if err := post(t.Context(), client, &Endpoint{URL: "https://a.example", Secret: other}, &Event{}); err == nil {
		t.Error("accepted a signature made with another secret")
	}
}
