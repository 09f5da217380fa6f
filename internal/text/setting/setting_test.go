package setting

import "testing"

func TestOnlyTermsAreSpelled(t *testing.T) {
	for want, spelling := range map[string]Spelling{
		"--join: set --join and --node-name":      {},
		"--join: set Config.Join and --node-name": {Terms: map[Term]string{Join: "Config.Join"}},
	} {
		if got := spelling.Sprintf("%s: set %s and %s", "--join", Join, NodeName); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
