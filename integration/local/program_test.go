package local

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"testing"
	"time"
)

func TestPrefixedPassesWholeLines(t *testing.T) {
	var out bytes.Buffer
	var mu sync.Mutex
	one, two := &prefixed{prefix: "one ", to: &out, mu: &mu}, &prefixed{prefix: "two ", to: &out, mu: &mu}
	fmt.Fprint(one, "a")
	fmt.Fprint(two, "x\ny")
	fmt.Fprint(one, "b\n")
	fmt.Fprint(two, "z\n\nrest")
	if got, want := out.String(), "two x\none ab\ntwo yz\ntwo \n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestProgramIsRestarted(t *testing.T) {
	p := &Program{Name: "it", args: []string{"/bin/sh", "-c", "exec sleep 60"}, ready: func(context.Context) bool { return true }}
	for range 2 {
		if err := p.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		p.Stop()
		select {
		case <-p.Exited():
		default:
			t.Fatal("it still runs")
		}
		if time.Since(began) > stopLimit/2 {
			t.Error("stopping required SIGKILL")
		}
	}
}
