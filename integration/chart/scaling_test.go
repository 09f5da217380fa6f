package chart

import (
	"fmt"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
	autoscaling "k8s.io/api/autoscaling/v2"
	core "k8s.io/api/core/v1"
)

// targets describes the metrics of a rendering's autoscaler.
func targets(t *testing.T, r rendering) string {
	t.Helper()
	var found []string
	for _, m := range one[autoscaling.HorizontalPodAutoscaler](t, r, "HorizontalPodAutoscaler").Spec.Metrics {
		switch {
		case m.Pods != nil:
			found = append(found, fmt.Sprint(m.Pods.Metric.Name, " ", m.Pods.Target.AverageValue.Value()))
		case m.Resource.Target.Type == autoscaling.UtilizationMetricType:
			found = append(found, fmt.Sprintf("cpu %d%%", *m.Resource.Target.AverageUtilization))
		default:
			found = append(found, "cpu "+m.Resource.Target.AverageValue.String())
		}
	}
	return strings.Join(found, ", ")
}

func TestAutoscalingTargets(t *testing.T) {
	withoutAdapter := merge(parse(t, plain), parse(t, "autoscaling: {enabled: true, targetConnections: 0}"))
	for _, c := range []struct{ values, want string }{
		{"{}", "cpu 700m"},
		{"resources: {limits: {cpu: 500m}}", "cpu 350m"},
		{"resources: {limits: {cpu: 0.5}}", "cpu 350m"},
		{"resources: {limits: {cpu: 4}}", "cpu 700m"},
		{"resources: {requests: {cpu: 2}}", "cpu 70%"},
		{"resources: {requests: null, limits: {cpu: 2}}", "cpu 70%"},
		{"autoscaling: {targetCPUUtilizationPercentage: 800}", "cpu 800%"},
		{"autoscaling: {targetCPUUtilizationPercentage: 0, targetMessagesPerSecond: 1000}", "weft_messages_received 1000"},
	} {
		r := mustInstall(t, merge(withoutAdapter, parse(t, c.values)))
		if got := targets(t, r); got != c.want {
			t.Errorf("%s: the targets are %q, want %q", c.values, got, c.want)
		}
		if strings.Contains(r.notes, "scales on CPU") != strings.HasPrefix(c.want, "cpu") || !strings.Contains(r.notes, "settings.rebalance") {
			t.Errorf("%s: the notes are:\n%s", c.values, r.notes)
		}
	}
}

// The tests of all shipped values also lint the example, and have Weft check its settings.
func TestProductionExample(t *testing.T) {
	r := mustInstall(t, ciValues(t)["production.yaml"])
	if got := targets(t, r); strings.Contains(got, "cpu") || !strings.Contains(got, "weft_messages_received") {
		t.Errorf("the targets are %q", got)
	}
	resources := one[apps.Deployment](t, r, "Deployment").Spec.Template.Spec.Containers[0].Resources
	if resources.Requests.Cpu().MilliValue() != 1000 || !resources.Limits.Cpu().IsZero() || resources.Limits.Memory().IsZero() {
		t.Errorf("the target is for one unthrottled core and bounded memory, but the resources are %v", resources)
	}
	if settings := one[core.ConfigMap](t, r, "ConfigMap", fullname).Data["weft.yaml"]; !strings.Contains(settings, `rebalance: "true"`) {
		t.Errorf("no sockets move to a new node:\n%s", settings)
	}
	if !r.has("ServiceMonitor") {
		t.Error("nothing scrapes the autoscaler's metrics")
	}
	if strings.Contains(r.notes, "autoscaler") {
		t.Errorf("the notes warn:\n%s", r.notes)
	}
}
