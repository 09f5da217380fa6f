package wsconn

import "testing"

func TestEveryCloseAndLimitHasADescription(t *testing.T) {
	for reason, label := range closeLabels {
		if closeDescriptions[reason] == "" {
			t.Errorf("the close reason %s has no description", label)
		}
	}
	for limit, label := range limitLabels {
		if limitDescriptions[limit] == "" {
			t.Errorf("the limit %s has no description", label)
		}
	}
}
