package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// Results holds the measurements of the node suite, as --out writes them.
type Results struct {
	Machine Machine  `json:"machine"`
	Other   string   `json:"other"` // the server Weft is compared with
	Rounds  int      `json:"rounds"`
	Seconds float64  `json:"seconds"`
	Runs    []Result `json:"runs"`
}

// Result is one run of one workload on one server.
type Result struct {
	Work   string `json:"work"`
	Server string `json:"server"`
	Round  int    `json:"round"`
	// Report is the zero value if Failure is set.
	Report  Report          `json:"-"`
	Raw     json.RawMessage `json:"report,omitempty"` // the whole report
	Failure string          `json:"failure,omitempty"`
	// OtherCores is the CPU used by processes other than the server and the load generator.
	OtherCores float64 `json:"otherCores"`
}

// line describes the run for the progress log.
func (r Result) line(w workload) string {
	if r.Failure != "" {
		return fmt.Sprintf("round %d  %-9s %-9s FAILED: %s", r.Round, r.Work, r.Server, r.Failure)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "round %d  %-9s %-9s", r.Round, r.Work, r.Server)
	for _, m := range w.metrics {
		fmt.Fprintf(&b, "  %s %s", m.name, formatNumber(m.value(r.Report), m.unit))
	}
	fmt.Fprintf(&b, "  (load %.2f cores, others %.2f)", r.Report.LoadCPUSeconds/max(r.Report.Seconds, 1e-9), r.OtherCores)
	return b.String()
}

// Machine describes the benchmark environment. Values that could not be determined are "unknown".
type Machine struct {
	Cores     int    `json:"cores"`
	CPU       string `json:"cpu"`
	Kernel    string `json:"kernel"`
	Go        string `json:"go"`
	Node      string `json:"node"`
	Published string `json:"published"`
	Weft      string `json:"weft"`
}

func machine(o options) Machine {
	m := Machine{
		Cores: runtime.NumCPU(), CPU: cpuModel(), Kernel: version("uname", "-sr"),
		Go: runtime.Version(), Node: version("node", "--version"), Weft: "not measured", Published: "not measured",
	}
	if !o.skipWeft {
		m.Weft = version(o.weft, "version")
	}
	if o.against != "" {
		m.Published = "replaced by Weft " + version(o.against, "version")
	} else if !o.skipPublished {
		m.Published = packageVersion(filepath.Join(filepath.Dir(o.published), "node_modules", "@woven-ecs", "canvas-store-server", "package.json"))
	}
	return m
}

// version runs a program and returns the first line that it prints.
func version(name string, args ...string) string {
	out, _ := exec.Command(name, args...).Output() // a missing program prints nothing
	line, _, _ := strings.Cut(strings.TrimSpace(string(out)), "\n")
	return cmp.Or(line, "unknown")
}

func packageVersion(file string) string {
	var manifest struct{ Version string }
	if text, err := os.ReadFile(file); err == nil {
		_ = json.Unmarshal(text, &manifest) // the version stays empty on error
	}
	return cmp.Or(manifest.Version, "unknown")
}

// writeMarkdown prints the medians, followed by any caveats.
func (r Results) writeMarkdown(w io.Writer) {
	m := r.Machine
	fmt.Fprintf(w, "%d cores (%s), %s, %s, Node %s; published server %s, Weft %s. Medians of %d rounds of %g s; load and server share the machine.\n\n",
		m.Cores, m.CPU, m.Kernel, m.Go, m.Node, m.Published, m.Weft, r.Rounds, r.Seconds)
	fmt.Fprintf(w, "| work | measure | %s | Weft | Weft ÷ %[1]s |\n", r.Other)
	fmt.Fprintln(w, "|---|---|--:|--:|--:|")
	for _, work := range workloads {
		title := work.title
		for _, measure := range work.metrics {
			theirs, their := r.median(work, r.Other, measure)
			ours, our := r.median(work, "weft", measure)
			if theirs == "" && ours == "" {
				continue
			}
			ratio := "–"
			if their > 0 && our > 0 {
				ratio = fmt.Sprintf("%.2f", our/their)
			}
			writeRow(w, title, measure.name, cmp.Or(theirs, "–"), cmp.Or(ours, "–"), ratio)
			title = ""
		}
	}
	writeNotes(w, r.notes())
}

// median returns a cell's text and value. The text is "" if the workload never ran on the server.
func (r Results) median(w workload, server string, m metric) (string, float64) {
	var values []float64
	done := 0
	for _, run := range r.Runs {
		if run.Work != w.name || run.Server != server {
			continue
		}
		if done++; run.Failure == "" {
			values = append(values, m.value(run.Report))
		}
	}
	if done == 0 {
		return "", 0
	}
	if len(values) == 0 {
		return "failed", 0
	}
	v := interpolatedMedian(values)
	text := formatNumber(v, m.unit)
	if len(values) < done {
		text += fmt.Sprintf(" (%d of %d failed)", done-len(values), done)
	}
	return text, v
}

// notes lists the distinct problems of individual runs, each with a count.
func (r Results) notes() []string {
	counts := map[string]int{}
	for _, run := range r.Runs {
		where := run.Work + " on " + run.Server + ": "
		if run.Failure != "" {
			counts[where+"failed: "+run.Failure]++
		}
		for kind := range run.Report.Errors {
			counts[where+"errors: "+kind]++
		}
		if run.OtherCores > noisy {
			counts[where+fmt.Sprintf("other programs used more than %g cores: doubtful numbers", noisy)]++
		}
	}
	var notes []string
	for _, note := range slices.Sorted(maps.Keys(counts)) {
		notes = append(notes, fmt.Sprintf("%s (in %d runs)", note, counts[note]))
	}
	return notes
}

// failure returns an error if any run failed, so that the exit code reflects it.
func (r Results) failure() error {
	failed := 0
	for _, run := range r.Runs {
		if run.Failure != "" {
			failed++
		}
	}
	if failed > 0 {
		return fmt.Errorf("%d of %d runs failed", failed, len(r.Runs))
	}
	return nil
}

// formatNumber formats v to three digits, with its unit.
func formatNumber(v float64, unit string) string {
	text := fmt.Sprintf("%.0f", v)
	switch {
	case v < 10:
		text = fmt.Sprintf("%.2f", v)
	case v < 100:
		text = fmt.Sprintf("%.1f", v)
	}
	if unit == "" {
		return text
	}
	return text + " " + unit
}
