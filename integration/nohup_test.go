package integration

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"
)

func TestSIGHUPIsIgnoredUnderNohup(t *testing.T) {
	t.Parallel()
	addr, admin := freeAddr(t), freeAddr(t)
	s := launch(t, "weft", exec.Command("nohup", need(t, weftBinary), "serve", "--listen", addr, "--admin-listen", admin, "--store", "memory"), "")
	s.addr, s.admin = addr, "http://"+admin
	awaitReady(t, s)
	if err := s.Signal(syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	join(t, s, "r", "c").mustPatch(t, "m", `[{"k/A":{"_exists":true}}]`)

	if runtime.GOOS != "linux" {
		return // the rest reads /proc
	}
	// The edit could have outrun a shutdown, so also check that the kernel discards the signal.
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.PID()))
	if err != nil {
		t.Fatal(err)
	}
	_, mask, _ := strings.Cut(string(status), "SigIgn:")
	var ignored uint64
	if _, err := fmt.Sscanf(mask, "%x", &ignored); err != nil || ignored&(1<<(syscall.SIGHUP-1)) == 0 {
		t.Errorf("ignored signals: %#x, %v; want SIGHUP among them", ignored, err)
	}
}
