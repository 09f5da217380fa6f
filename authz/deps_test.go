package authz_test

import (
	"os/exec"
	"strings"
	"testing"
)

// A program with its own authorizer links neither the JWT library nor the webhook client.
func TestDependencies(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", ".", "../wsconn").Output()
	if err != nil {
		t.Fatal(err)
	}
	for dep := range strings.Lines(string(out)) {
		dep = strings.TrimSpace(dep)
		if strings.Contains(dep, "jwt") || strings.Contains(dep, "jwk") || strings.Contains(dep, "authz/webhook") {
			t.Errorf("unexpected dependency on %s", dep)
		}
	}
}
