package document

import (
	"fmt"
	"testing"

	"github.com/weftsync/weft/internal/engine/enginetest"
)

func TestWithBooleanExists(t *testing.T) {
	const form = `{"timestamp":3,"state":{"a":{"_exists":%s,"x":1},"b":{"_exists":false}},"timestamps":{"a":{"_exists":2,"x":1},"b":{"_exists":3}}}`
	for _, stored := range []string{`"false"`, "0", "null", "true"} {
		text := fmt.Sprintf(form, stored)
		s, err := ParseSnapshot([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		if got := enginetest.JSON(t, s.WithBooleanExists()); got != fmt.Sprintf(form, "true") || enginetest.JSON(t, s) != text {
			t.Errorf("%s gives %s, and is now %s", text, got, enginetest.JSON(t, s))
		}
	}
}
