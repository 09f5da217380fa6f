package doctor

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"
)

// Report writes findings in a format.
type Report func(w io.Writer, all []Finding) error

// JSON writes the findings as one object. Skipped checks have a list of their own.
func JSON(w io.Writer, all []Finding) error {
	made, left := split(all)
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	return e.Encode(struct {
		Status   Level     `json:"status"`
		Findings []Finding `json:"findings"`
		Skipped  []Finding `json:"skipped"`
	}{Worst(all), made, left})
}

// Prometheus writes the findings as metrics for the node exporter's textfile collector.
func Prometheus(w io.Writer, all []Finding) error {
	all, left := split(all)
	var b strings.Builder
	label := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)
	b.WriteString("# HELP weft_doctor_status Result of a check: 0 ok, 1 warning, 2 error.\n# TYPE weft_doctor_status gauge\n")
	type series struct{ check, at string }
	worst, order := map[series]Level{}, []series(nil)
	for _, f := range all {
		s := series{f.Check, f.At}
		if _, known := worst[s]; !known {
			order = append(order, s)
		}
		worst[s] = max(worst[s], f.Level)
	}
	for _, s := range order {
		fmt.Fprintf(&b, "weft_doctor_status{check=\"%s\",at=\"%s\"} %d\n", label.Replace(s.check), label.Replace(s.at), worst[s])
	}
	if len(left) > 0 {
		b.WriteString("# HELP weft_doctor_skipped 1 for a check that had nothing to look at.\n# TYPE weft_doctor_skipped gauge\n")
	}
	for _, f := range left {
		fmt.Fprintf(&b, "weft_doctor_skipped{check=\"%s\",at=\"%s\"} 1\n", label.Replace(f.Check), label.Replace(f.At))
	}
	var names []string
	values := map[string]string{}
	for _, f := range all {
		if f.Metric == "" {
			continue
		}
		if values[f.Metric] == "" {
			names = append(names, f.Metric)
			values[f.Metric] = fmt.Sprintf("# HELP weft_doctor_%s Measured by weft doctor.\n# TYPE weft_doctor_%[1]s gauge\n", f.Metric)
		}
		values[f.Metric] += fmt.Sprintf("weft_doctor_%s{at=\"%s\"} %g\n", f.Metric, label.Replace(f.At), f.Value)
	}
	for _, name := range names {
		b.WriteString(values[name])
	}
	fmt.Fprintf(&b, "# HELP weft_doctor_run_timestamp_seconds When weft doctor ran.\n# TYPE weft_doctor_run_timestamp_seconds gauge\nweft_doctor_run_timestamp_seconds %d\n", time.Now().Unix())
	_, err := io.WriteString(w, b.String())
	return err
}

// Nagios writes the findings in the plugin format of Nagios, Icinga and similar tools: a status
// line, then the details.
func Nagios(w io.Writer, all []Finding) error {
	worst := Worst(all)
	var first []string
	var rest, data strings.Builder
	for _, f := range all {
		line := f.Subject() + ": " + f.Text
		if f.Level == worst && worst != OK {
			first = append(first, line)
		}
		if f.Todo != "" {
			line += ": " + f.Todo
		}
		fmt.Fprintf(&rest, "%s %s\n", nagiosName(f.Level), plugin.Replace(line))
		if f.Metric != "" {
			name := f.Metric
			if f.At != "" {
				name += " " + f.At
			}
			fmt.Fprintf(&data, " '%s'=%g", strings.ReplaceAll(name, "'", ""), f.Value)
		}
	}
	made, left := split(all)
	if worst == OK {
		first = []string{fmt.Sprintf("%d checks passed", len(made))}
	}
	var names []string
	for _, f := range left {
		names = append(names, strings.TrimSpace(f.Check+" "+f.At))
	}
	if len(names) > 0 {
		first = append(first, "not checked: "+strings.Join(names, ", "))
	}
	_, err := fmt.Fprintf(w, "WEFT %s - %s |%s\n%s", nagiosName(worst), plugin.Replace(strings.Join(first, "; ")), data.String(), rest.String())
	return err
}

// plugin replaces the characters that separate plugin text from performance data.
var plugin = strings.NewReplacer("|", "/", "\n", " ")

func nagiosName(l Level) string {
	return [...]string{"SKIPPED", "OK", "WARNING", "CRITICAL"}[l-Skipped]
}
