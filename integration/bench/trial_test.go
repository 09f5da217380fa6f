package main

import (
	"fmt"
	"io"
	"slices"
	"testing"
	"time"
)

func TestFirstErrorEndsTheTrial(t *testing.T) {
	var steps []string
	err := runTrial(t.Context(), options{}, func(outer *trial) {
		outer.cleanup(func() { steps = append(steps, "outer cleanup") })
		outer.run("part", func(inner *trial) {
			inner.cleanup(func() { steps = append(steps, "inner cleanup") })
			inner.parallel(10, 2, func(n int) {
				if n == 1 {
					inner.check(io.EOF)
				}
				inner.sleep(time.Hour)
			})
			steps = append(steps, "inner continued")
		})
		steps = append(steps, "outer continued")
	})
	if fmt.Sprint(err) != "part: EOF" || !slices.Equal(steps, []string{"inner cleanup", "outer cleanup"}) {
		t.Errorf("got %v after %q", err, steps)
	}
}
