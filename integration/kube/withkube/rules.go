//go:build linux

package main

import (
	"os/exec"
	"strings"
)

// rules returns the firewall rules that let pods reach each other on a host that drops forwarded
// traffic (as with Docker), and confine them on a host that forwards everything. The rule inserted
// last is matched first.
func rules(action string) [][]string {
	var all [][]string
	for _, r := range [][]string{
		{"-s", podRange, "-j", "REJECT"},
		{"-s", podRange, "-d", podRange, "-j", "ACCEPT"},
	} {
		all = append(all, append([]string{"iptables", "--wait", "10", action, "FORWARD", "-m", "comment", "--comment", "weft-kube"}, r...))
	}
	return all
}

// removeKubeRules removes the Kubernetes chains and the rules that jump to them. None existed
// before the run.
func removeKubeRules() error {
	for _, program := range []string{"iptables", "ip6tables"} {
		saved, err := exec.Command(program + "-save").Output()
		if err != nil {
			continue // not available on this host
		}
		for _, script := range removals(string(saved)) {
			cmd := exec.Command(program+"-restore", "--noflush", "--wait", "10")
			cmd.Stdin = strings.NewReader(script)
			if err := output(cmd); err != nil {
				return err
			}
		}
	}
	return nil
}

// removals returns the iptables-restore scripts that, run in order, remove the Kubernetes rules
// found in iptables-save output. It returns none if there are no such rules.
func removals(saved string) []string {
	var empty, remove strings.Builder
	found := false
	for line := range strings.Lines(saved) {
		switch {
		case strings.HasPrefix(line, "*"), strings.HasPrefix(line, "COMMIT"):
			empty.WriteString(line)
			remove.WriteString(line)
		case strings.HasPrefix(line, ":KUBE-"):
			found = true
			chain, _, _ := strings.Cut(line[1:], " ")
			// Declaring a chain flushes it. Once no chain refers to another, all can be deleted.
			empty.WriteString(":" + chain + " - [0:0]\n")
			remove.WriteString("-X " + chain + "\n")
		case strings.HasPrefix(line, "-A ") && strings.Contains(line, "-j KUBE-") && !strings.HasPrefix(line, "-A KUBE-"):
			empty.WriteString("-D " + line[len("-A "):])
		}
	}
	if !found {
		return nil
	}
	return []string{empty.String(), remove.String()}
}
