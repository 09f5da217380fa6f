package chart

import (
	"bytes"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"testing"
)

// The matrix combines every storage option, load balancer and authorizer, with all optional
// features off and with all on.
var (
	backends = map[string]string{
		"redis":            "{redis: {existingSecret: weft-redis, caKey: ca.crt}, gossip: {existingSecret: weft-gossip}}",
		"embedded":         "{redis: {embedded: {enabled: true, persistence: {enabled: false}}}}",
		"embedded, volume": "{redis: {embedded: {enabled: true, persistence: {storageClass: fast}}}}",
		"one node":         "{replicaCount: 1, redis: {existingSecret: weft-redis}}",
		"file":             "{mode: file}",
	}
	profiles    = []string{"generic", "alb", "nlb", "gke", "envoy", "nginx"}
	authorizers = map[string]string{
		"secret":  "{auth: {existingSecret: weft-auth, issuer: me, audience: you}, api: {existingSecret: weft-api}, webhooks: {existingSecret: weft-webhooks}}",
		"jwks":    "{auth: {jwksUrl: 'https://auth.example.com:8443/keys'}}",
		"webhook": "{auth: {webhookUrl: 'http://app.rooms.svc/may'}, settings: {auth-webhook-headers: [Cookie]}}",
		"dev":     "{settings: {dev: true}}",
	}
	everything = `
httpRoute: {enabled: true, parentRefs: [{name: gateway}], hostnames: [canvas.example.com]}
ingress: {enabled: true, className: some, hosts: [{host: canvas.example.com}]}
networkPolicy: {enabled: true, adminFrom: [{podSelector: {}}], clientFrom: [{podSelector: {}}], redisTo: [{ipBlock: {cidr: 10.0.0.0/8}}]}
serviceMonitor: {enabled: true, labels: {release: prometheus}, interval: 15s}
prometheusRule: {enabled: true}
dashboard: {enabled: true}
service: {type: LoadBalancer, port: 443}
settings: {start-timeout: 2m30s, max-message-bytes: 33554432, allowed-origins: [https://canvas.example.com]}
commonLabels: {team: canvas}
imagePullSecrets: [{name: regcred}]
`
)

type instance struct {
	name   string
	values values
}

func matrix(t *testing.T) []instance {
	t.Helper()
	var instances []instance
	for backend, k := range backends {
		for _, profile := range profiles {
			for authorizer, a := range authorizers {
				v := merge(parse(t, k), parse(t, a), values{"loadBalancer": values{"profile": profile}})
				name := fmt.Sprintf("%s/%s/%s", backend, profile, authorizer)
				instances = append(instances, instance{name, v})
				more := parse(t, everything)
				if backend != "file" {
					more["autoscaling"] = values{"enabled": true}
				}
				instances = append(instances, instance{name + "/everything", merge(v, more)})
			}
		}
	}
	for name, v := range ciValues(t) {
		instances = append(instances, instance{name, v})
	}
	return instances
}

// TestMatrix checks every rendering against the rules and decodes every object with both Kubernetes
// versions.
func TestMatrix(t *testing.T) {
	var stream bytes.Buffer
	kinds := map[string]bool{}
	for _, instance := range matrix(t) {
		t.Run(instance.name, func(t *testing.T) {
			r := mustInstall(t, instance.values)
			checkRules(t, r)
			stream.Write(r.stream())
			for _, o := range r.objects {
				kinds[o.Kind] = true
			}
		})
	}
	want := []string{
		"ConfigMap", "Deployment", "HTTPRoute", "HorizontalPodAutoscaler", "Ingress", "Job", "NetworkPolicy", "Pod", "PodDisruptionBudget",
		"PrometheusRule", "Secret", "Service", "ServiceAccount", "ServiceMonitor", "StatefulSet",
	}
	if got := slices.Sorted(maps.Keys(kinds)); !slices.Equal(got, want) {
		t.Errorf("the matrix has the kinds %v, want %v", got, want)
	}
	for _, version := range []string{"go.mod", "oldest.mod"} {
		if got, err := decode(version, stream.Bytes()); err != nil {
			t.Errorf("%s: %v", version, err)
		} else if n := bytes.Count(got, []byte("\n")); n != bytes.Count(stream.Bytes(), []byte("---\n")) {
			t.Errorf("%s: %d objects were decoded", version, n)
		}
	}
}

// TestDecodeIsStrict makes sure that the check above can fail.
func TestDecodeIsStrict(t *testing.T) {
	for _, text := range []string{
		"{apiVersion: v1, kind: Pod, metadata: {name: x}, spec: {conainers: []}}",
		"{apiVersion: v1, kind: Pod, metadata: {name: x}, spec: {terminationGracePeriodSeconds: soon}}",
		"{apiVersion: monitoring.coreos.com/v1, kind: ServiceMonitor, metadata: {name: x}, spec: {endpoint: []}}",
		"{apiVersion: v1, kind: Podd, metadata: {name: x}}",
		"{apiVersion: v1, kind: Pod}",
	} {
		for _, version := range []string{"go.mod", "oldest.mod"} {
			if _, err := decode(version, []byte(text)); err == nil {
				t.Errorf("%s: decoded %s", version, text)
			}
		}
	}
}

// decode decodes a stream of objects with the API types pinned by one of the module files in
// decode/.
func decode(version string, stream []byte) ([]byte, error) {
	run := exec.Command("go", "run", "-modfile", version, ".")
	run.Dir = "decode"
	run.Stdin = bytes.NewReader(stream)
	return output(run)
}

// TestLint is `helm lint --strict` over the values that come with the chart. They must also render
// for the oldest supported Kubernetes.
func TestLint(t *testing.T) {
	for name, v := range ciValues(t) {
		for _, args := range [][]string{{"lint", "--strict"}, {"template", releaseName}} {
			if _, err := helm(v, append(args, chartDir, "--kube-version=1.30.0")...); err != nil {
				t.Errorf("helm %s with %s: %v", args[0], name, err)
			}
		}
	}
}
