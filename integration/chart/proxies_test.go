package chart

import (
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
)

func TestEnvoyTakesMoreThan1024Sockets(t *testing.T) {
	envoy := ciValues(t)["envoy-values.yaml"]
	if got := one[core.Service](t, mustInstall(t, envoy), "Service", fullname).Annotations; got["projectcontour.io/max-connections"] != "1000000" {
		t.Errorf("the annotations for Contour are %v", got)
	}
	const api, own = "gateway.envoyproxy.io/v1alpha1/BackendTrafficPolicy", "{apiVersion: gateway.envoyproxy.io/v1alpha1, kind: BackendTrafficPolicy, metadata: {name: own}}"
	for _, c := range []struct {
		api, values string
		want        bool
	}{
		{api, "{}", true},
		{"other/v1", "{}", false},
		{api, "loadBalancer: {trafficPolicy: false}", false},
		{api, "extraObjects: [" + own + "]", false},
	} {
		out, err := helm(merge(envoy, parse(t, c.values)), "template", releaseName, chartDir, "--api-versions", c.api)
		if err != nil || strings.Contains(string(out), "maxConnections: 1000000") != c.want {
			t.Errorf("%s with %s: the chart's policy is wanted: %v; %v", c.values, c.api, c.want, err)
		}
	}
}

func TestNodePortsAreOpaqueToAMesh(t *testing.T) {
	const opaque = "config.linkerd.io/opaque-ports"
	r := mustInstall(t, parse(t, plain))
	if pod, service := podsOf(t, r)["server"], one[core.Service](t, r, "Service", fullname+"-gossip"); pod.Annotations[opaque] != "7946,7947" || service.Annotations[opaque] != "7946,7947" {
		t.Errorf("the pod has %v, and the Service %v", pod.Annotations, service.Annotations)
	}
	r = mustInstall(t, merge(parse(t, plain), values{"podAnnotations": values{opaque: "7946-7999"}}))
	if got := podsOf(t, r)["server"].Annotations[opaque]; got != "7946-7999" {
		t.Errorf("the user's annotation has become %q", got)
	}
}

// installBehind renders the chart with an Ingress for a profile.
func installBehind(t *testing.T, profile, more string) rendering {
	t.Helper()
	ingress := parse(t, "{loadBalancer: {profile: "+profile+"}, ingress: {enabled: true, hosts: [{host: a.example.com}]}}")
	return mustInstall(t, merge(parse(t, plain), ingress, parse(t, more)))
}

func TestContourTakesSocketsOnEveryPath(t *testing.T) {
	for given, want := range map[string]string{
		"": "/",
		"hosts: [{host: a.example.com, paths: [{path: /sync}]}]":                                "/sync",
		"hosts: [{host: a.example.com, paths: [{path: /a}, {path: /}]}, {host: b.example.com}]": "/a,/",
		"annotations: {projectcontour.io/websocket-routes: /own}":                               "/own",
	} {
		ingress := one[networking.Ingress](t, installBehind(t, "envoy", "ingress: {"+given+"}"), "Ingress")
		if got := ingress.Annotations["projectcontour.io/websocket-routes"]; got != want {
			t.Errorf("%s: the routes are %q, want %q", given, got, want)
		}
	}
}

func TestGKEIngressChecksTheClientPort(t *testing.T) {
	const annotation = "cloud.google.com/backend-config"
	type backendConfig struct {
		Spec struct {
			HealthCheck struct {
				Port        int32
				RequestPath string
			}
		}
	}
	r := installBehind(t, "gke", "{}")
	check := one[backendConfig](t, r, "BackendConfig", fullname+"-gke").Spec.HealthCheck
	if port := podsOf(t, r)["server"].Spec.Containers[0].Ports[0]; port.Name != "client" || check.Port != port.ContainerPort || check.RequestPath != "/readyz" {
		t.Errorf("the health check is %+v, and the pod's first port %+v", check, port)
	}
	for given, want := range map[string]string{
		"{}": `{"default": "` + fullname + `-gke"}`,
		"ingress: {annotations: {kubernetes.io/ingress.class: gce-internal}}": `{"default": "` + fullname + `-gke"}`,
		"ingress: {className: nginx}":                                         "",
		"ingress: {enabled: false}":                                           "",
		"service: {annotations: {" + annotation + ": own}}":                   "own",
		"service: {annotations: {beta." + annotation + ": own}}":              "",
	} {
		r := installBehind(t, "gke", given)
		got := one[core.Service](t, r, "Service", fullname).Annotations[annotation]
		if got != want || r.has("BackendConfig") != strings.Contains(want, fullname) {
			t.Errorf("%s: the Service names %q, want %q; there is a BackendConfig: %v", given, got, want, r.has("BackendConfig"))
		}
	}
}

// Ingresses that share an ALB must agree on its attributes.
func TestALBCanBeShared(t *testing.T) {
	ingress := one[networking.Ingress](t, installBehind(t, "alb", "{}"), "Ingress")
	if got, isSet := ingress.Annotations["alb.ingress.kubernetes.io/load-balancer-attributes"]; isSet {
		t.Errorf("the chart sets %s for the whole balancer", got)
	}
}

func TestNotesNameReadinessGates(t *testing.T) {
	for profile, want := range map[string]bool{"alb": true, "nlb": true, "gke": false} {
		notes := installBehind(t, profile, "service: {type: LoadBalancer}").notes
		if strings.Contains(notes, "namespace "+namespace+" elbv2.k8s.aws/pod-readiness-gate-inject=enabled") != want {
			t.Errorf("%s: readiness gates are wanted: %v. The notes are:\n%s", profile, want, notes)
		}
	}
}

func TestMinReadySeconds(t *testing.T) {
	for given, want := range map[string]int32{"null": 10, "0": 0, "900": 900} {
		spec := one[apps.Deployment](t, installBehind(t, "alb", "minReadySeconds: "+given), "Deployment").Spec
		// Kubernetes rejects a deadline that is not the longer of the two.
		if spec.MinReadySeconds != want || *spec.ProgressDeadlineSeconds <= want {
			t.Errorf("%s gives %d, with a deadline of %d", given, spec.MinReadySeconds, *spec.ProgressDeadlineSeconds)
		}
	}
}

// The published client has its token in the URL.
func TestProfilesKeepQueriesOutOfLogs(t *testing.T) {
	ingress := one[networking.Ingress](t, installBehind(t, "nginx", "{}"), "Ingress")
	if got := ingress.Annotations["nginx.ingress.kubernetes.io/enable-access-log"]; got != "false" {
		t.Errorf("enable-access-log is %q", got)
	}
	type backendConfig struct {
		Spec struct{ Logging struct{ Enable *bool } }
	}
	if on := one[backendConfig](t, installBehind(t, "gke", "{}"), "BackendConfig", fullname+"-gke").Spec.Logging.Enable; on == nil || *on {
		t.Error("the BackendConfig leaves the access log on")
	}
	for _, c := range []struct{ profile, given, want string }{
		{"nginx", "{}", "error-log-level"},
		{"nginx", "ingress: {enabled: false}", "cannot configure"},
		{"gke", "{}", "The BackendConfig turns"},
		{"gke", "ingress: {enabled: false}", "GCPBackendPolicy"},
		{"envoy", "{}", "EnvoyProxy"},
		{"alb", "{}", "ALB's access log"},
		{"generic", "{}", "cannot configure"},
	} {
		if notes := installBehind(t, c.profile, c.given).notes; !strings.Contains(notes, c.want) {
			t.Errorf("%+v: the notes are:\n%s", c, notes)
		}
	}
}
