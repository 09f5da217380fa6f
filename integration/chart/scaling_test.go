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
			found = append(found, fmt.Sprint(m.Pods.Metric.Name, " ", m.Pods.Target.AverageValue.AsApproximateFloat64()))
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
		{"autoscaling: {targetCPUUtilizationPercentage: 0, targetSaturationPercentage: 50}", "weft_saturation 0.5"},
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
	if got := targets(t, r); strings.Contains(got, "cpu") || !strings.Contains(got, "weft_messages_received") || !strings.Contains(got, "weft_saturation") {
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
	if strings.Contains(r.notes, "autoscaler") || strings.Contains(r.notes, "kube-prometheus-stack") {
		t.Errorf("the notes warn:\n%s", r.notes)
	}
}

func TestNotesWarnOfBlindMonitoring(t *testing.T) {
	for _, c := range []struct {
		values, warning string
		want            bool
	}{
		{"{autoscaling: {enabled: true}, networkPolicy: {enabled: true}}", "networkPolicy.adminFrom", true},
		{"{serviceMonitor: {enabled: true}, networkPolicy: {enabled: true}}", "networkPolicy.adminFrom", true},
		{"{autoscaling: {enabled: true}, networkPolicy: {enabled: true, adminFrom: [{podSelector: {}}]}}", "networkPolicy.adminFrom", false},
		{"{autoscaling: {enabled: true, targetConnections: 0}, networkPolicy: {enabled: true}}", "networkPolicy.adminFrom", false},
		{"autoscaling: {enabled: true}", "targetSaturationPercentage", true},
		{"autoscaling: {enabled: true, targetSaturationPercentage: 20}", "keep adding nodes", true},
		{"autoscaling: {enabled: true, targetSaturationPercentage: 60}", "keep adding nodes", false},
		{"serviceMonitor: {enabled: true}", "serviceMonitor.labels.release", true},
		{"prometheusRule: {enabled: true}", "prometheusRule.labels.release", true},
	} {
		if notes := mustInstall(t, merge(parse(t, plain), parse(t, c.values))).notes; strings.Contains(notes, c.warning) != c.want {
			t.Errorf("%s: a warning about %s is wanted: %v. The notes are:\n%s", c.values, c.warning, c.want, notes)
		}
	}
}

func TestExternalAutoscaler(t *testing.T) {
	r := mustInstall(t, merge(parse(t, plain), parse(t, "{replicaCount: 1, autoscaling: {external: true}}")))
	if one[apps.Deployment](t, r, "Deployment").Spec.Replicas != nil || r.has("HorizontalPodAutoscaler") || !r.has("PodDisruptionBudget") {
		t.Errorf("the chart must set no number of nodes, and expect several:\n%s", r.stream())
	}
}

func TestStrategy(t *testing.T) {
	for given, want := range map[string]string{
		"{}":                             "RollingUpdate 100% 0",
		"{rollingUpdate: {maxSurge: 1}}": "RollingUpdate 1 0",
		"{rollingUpdate: {maxSurge: 0, maxUnavailable: 25%}}": "RollingUpdate 0 25%",
		"{type: Recreate}": "Recreate",
	} {
		strategy := one[apps.Deployment](t, mustInstall(t, merge(parse(t, plain), parse(t, "strategy: "+given))), "Deployment").Spec.Strategy
		got := string(strategy.Type)
		if rolling := strategy.RollingUpdate; rolling != nil {
			got += " " + rolling.MaxSurge.String() + " " + rolling.MaxUnavailable.String()
		}
		if got != want {
			t.Errorf("%s gives %q, want %q", given, got, want)
		}
	}
}
