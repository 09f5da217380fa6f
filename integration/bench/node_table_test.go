package main

import (
	"encoding/json"
	"strings"
	"testing"
)

func result(server string, round int, cpu, p99 float64) Result {
	return Result{Work: "document", Server: server, Round: round, Report: Report{
		Seconds: 10, DeliveredShare: 1, Delivery: Latency{Count: 1, P50: 1, P99: p99},
		Server: ServerUse{CPUMicrosPerDelivery: cpu},
	}}
}

func TestTable(t *testing.T) {
	r := Results{Other: "published", Rounds: 3, Seconds: 10}
	for i, cpu := range []float64{8, 9, 8.7} {
		r.Runs = append(r.Runs, result("published", i+1, cpu, 120), result("weft", i+1, cpu/5, 12))
	}
	r.Runs[1].OtherCores = 0.9
	r.Runs[3].Report.Errors = map[string]int64{"closed 1013": 2}
	r.Runs[5] = Result{Work: "document", Server: "weft", Round: 3, Failure: "it fell over"}
	var b strings.Builder
	r.writeMarkdown(&b)
	for _, want := range []string{
		"| 1 room, 50 clients × 30 patches/s | server CPU per delivery | 8.70 µs | 1.70 µs (1 of 3 failed) | 0.20 |",
		"|  | delivery p99 | 120 ms | 12.0 ms (1 of 3 failed) | 0.10 |",
		"- document on weft: failed: it fell over (in 1 runs)",
		"- document on weft: errors: closed 1013 (in 1 runs)",
		"- document on weft: other programs used more than 0.15 cores",
	} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("table lacks %q:\n%s", want, b.String())
		}
	}
	if strings.Contains(b.String(), "idle") {
		t.Errorf("table lists a workload that did not run:\n%s", b.String())
	}
	if r.failure() == nil {
		t.Error("a failed run was not reported")
	}
}

func TestRawResultsKeepTheWholeReport(t *testing.T) {
	run := result("weft", 1, 2, 3)
	run.Raw = json.RawMessage(`{"ramp":{"count":50}}`)
	b, err := json.Marshal(Results{Runs: []Result{run}})
	if err != nil || !strings.Contains(string(b), `"ramp":{"count":50}`) {
		t.Errorf("%s, %v", b, err)
	}
}
