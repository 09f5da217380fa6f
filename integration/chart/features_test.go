package chart

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
	autoscaling "k8s.io/api/autoscaling/v2"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	policy "k8s.io/api/policy/v1"
)

// TestGrace checks that the termination grace period is long enough for every load balancer.
func TestGrace(t *testing.T) {
	for v, want := range map[string]struct{ preStop, grace int64 }{
		"{}":                                                        {10, 95},
		"{loadBalancer: {profile: alb}}":                            {30, 115},
		"{loadBalancer: {profile: nlb}}":                            {120, 205},
		"{loadBalancer: {profile: gke}}":                            {60, 145},
		"{loadBalancer: {profile: envoy}}":                          {15, 100},
		"{loadBalancer: {profile: nginx}}":                          {15, 100},
		"{loadBalancer: {profile: nlb}, preStopSeconds: 20}":        {20, 105},
		"{preStopSeconds: '', terminationGracePeriodSeconds: ''}":   {10, 95},
		"{preStopSeconds: 0}":                                       {0, 85},
		"{drain: {timeoutSeconds: 100}, shutdownTimeoutSeconds: 5}": {10, 125},
		"{terminationGracePeriodSeconds: 300}":                      {10, 300},
		"{drain: {timeoutSeconds: 550}}":                            {10, 600},
		"{mode: file, drain: {timeoutSeconds: 5}, terminationGracePeriodSeconds: 55}": {10, 55},
	} {
		pod := podsOf(t, mustInstall(t, merge(parse(t, plain), parse(t, v))))["server"].Spec
		var preStop int64
		if lifecycle := pod.Containers[0].Lifecycle; lifecycle != nil {
			preStop = lifecycle.PreStop.Sleep.Seconds // omitted for 0, which Kubernetes 1.30 rejects
		}
		if preStop != want.preStop || *pod.TerminationGracePeriodSeconds != want.grace {
			t.Errorf("%s: preStop %d, grace %d; want %+v", v, preStop, *pod.TerminationGracePeriodSeconds, want)
		}
	}
}

// TestProfileAnnotations: the user's annotations win over the profile's.
func TestProfileAnnotations(t *testing.T) {
	const nlb = "service.beta.kubernetes.io/aws-load-balancer-nlb-target-type"
	r := mustInstall(t, merge(parse(t, plain), parse(t, "{loadBalancer: {profile: nlb}, service: {type: LoadBalancer, annotations: {own: x}}}")))
	if got := one[core.Service](t, r, "Service", fullname).Annotations; got[nlb] != "ip" || got["own"] != "x" {
		t.Errorf("annotations: %v", got)
	}
	r = mustInstall(t, merge(parse(t, plain), parse(t, "{loadBalancer: {profile: nlb}, service: {annotations: {"+nlb+": instance}}}")))
	if got := one[core.Service](t, r, "Service", fullname).Annotations; got[nlb] != "instance" {
		t.Errorf("annotations: %v", got)
	}
	const group = "alb.ingress.kubernetes.io/target-group-attributes"
	for drain, want := range map[int]string{45: "90", 100: "145"} {
		r = mustInstall(t, merge(parse(t, plain), parse(t, "{loadBalancer: {profile: alb}, ingress: {enabled: true, hosts: [{host: a.example.com}]}}"), values{"drain": values{"timeoutSeconds": drain}}))
		if got := one[networking.Ingress](t, r, "Ingress").Annotations[group]; got != "deregistration_delay.timeout_seconds="+want {
			t.Errorf("with a drain of %d s: %s", drain, got)
		}
	}
	const read, hash = "nginx.ingress.kubernetes.io/proxy-read-timeout", "nginx.ingress.kubernetes.io/upstream-hash-by"
	r = mustInstall(t, merge(parse(t, plain), parse(t, "{loadBalancer: {profile: nginx}, ingress: {enabled: true, hosts: [{host: a.example.com}]}}")))
	if got := one[networking.Ingress](t, r, "Ingress").Annotations; got[read] != "3600" || got[hash] != "" {
		t.Errorf("annotations: %v", got)
	}
	r = mustInstall(t, merge(parse(t, plain), parse(t, "{loadBalancer: {profile: nginx, hashOnRoom: true}, ingress: {enabled: true, hosts: [{host: a.example.com}]}}")))
	if got := one[networking.Ingress](t, r, "Ingress").Annotations; got[hash] != "$arg_roomId" {
		t.Errorf("annotations with hashOnRoom: %v", got)
	}
}

// TestStartupProbeOutlastsStartTimeout checks that the startup probe follows the configured start timeout.
func TestStartupProbeOutlastsStartTimeout(t *testing.T) {
	for _, timeout := range []string{"1s", "90s", "1m30s", "1.5m", "10m", "2500ms", "1h"} {
		r := mustInstall(t, merge(parse(t, plain), values{"settings": values{"start-timeout": timeout}}))
		checkRules(t, r)
		progress := *one[apps.Deployment](t, r, "Deployment").Spec.ProgressDeadlineSeconds
		if probe := podsOf(t, r)["server"].Spec.Containers[0].StartupProbe; int32(outlasts(probe).Seconds()) >= progress {
			t.Errorf("%s: rollout deadline %d s, start timeout %s", timeout, progress, outlasts(probe))
		}
	}
}

// TestReplicas checks what determines the number of nodes.
func TestReplicas(t *testing.T) {
	r := mustInstall(t, parse(t, plain))
	if n := one[apps.Deployment](t, r, "Deployment").Spec.Replicas; *n != 3 {
		t.Errorf("%d replicas", *n)
	}
	r = mustInstall(t, merge(parse(t, plain), parse(t, "{autoscaling: {enabled: true, targetConnections: 5000, minReplicas: 2}}")))
	h := one[autoscaling.HorizontalPodAutoscaler](t, r, "HorizontalPodAutoscaler").Spec
	if *h.MinReplicas != 2 || len(h.Metrics) != 2 || h.Metrics[1].Pods.Metric.Name != "weft_connections" || h.Metrics[1].Pods.Target.AverageValue.String() != "5k" {
		t.Errorf("the autoscaler: %+v", h)
	}
	r = mustInstall(t, merge(parse(t, plain), parse(t, "{mode: file, replicaCount: 3}")))
	set := one[apps.StatefulSet](t, r, "StatefulSet").Spec
	if *set.Replicas != 1 || len(set.VolumeClaimTemplates) != 1 || r.has("Deployment") {
		t.Error("file mode must have exactly one node with a volume")
	}
	if pod := set.Template.Spec.Containers[0]; env(pod, "WEFT_STORE") != "file" || env(pod, "WEFT_DATA_DIR") != "/data" {
		t.Errorf("wrong data folder in file mode: %v", pod.Env)
	}
}

// TestSecretsAreFiles checks that each Secret is mounted where its variable points and is readable
// by weft's user. It must be mounted as a directory, because single-file mounts are never updated.
func TestSecretsAreFiles(t *testing.T) {
	r := mustInstall(t, parse(t, `
auth: {existingSecret: a, jwtSecretKey: jwt}
redis: {existingSecret: r, urlKey: url, caKey: ca.crt, certKey: tls.crt, privateKeyKey: tls.key}
gossip: {existingSecret: g, key: keys}
api: {existingSecret: p, key: api}
webhooks: {existingSecret: w, key: hooks}
`))
	pod := podsOf(t, r)["server"].Spec
	want := map[string]string{
		"WEFT_AUTH_JWT_SECRET_FILE": "a/jwt", "WEFT_REDIS_URL_FILE": "r/url", "WEFT_REDIS_CA_FILE": "r/ca.crt", "WEFT_GOSSIP_KEY_FILE": "g/keys",
		"WEFT_REDIS_CERT_FILE": "r/tls.crt", "WEFT_REDIS_KEY_FILE": "r/tls.key",
		"WEFT_API_KEYS_FILE": "p/api", "WEFT_WEBHOOKS_FILE": "w/hooks",
	}
	mounts := map[string]string{} // contents by path
	for _, v := range pod.Volumes {
		if v.Secret == nil {
			continue
		}
		if *v.Secret.DefaultMode != 0o440 {
			t.Errorf("%s has mode %o", v.Name, *v.Secret.DefaultMode)
		}
		for _, m := range pod.Containers[0].VolumeMounts {
			for _, item := range v.Secret.Items {
				if m.Name == v.Name {
					mounts[m.MountPath+"/"+item.Path] = v.Secret.SecretName + "/" + item.Key
					if m.SubPath != "" {
						t.Errorf("%s has a subPath", m.Name)
					}
				}
			}
		}
	}
	for name, secret := range want {
		path := env(pod.Containers[0], name)
		if mounts[path] != secret {
			t.Errorf("%s is %q, where %q is mounted, want %q", name, path, mounts[path], secret)
		}
	}
	for _, e := range pod.Containers[0].Env {
		if e.ValueFrom != nil && e.ValueFrom.SecretKeyRef != nil {
			t.Errorf("%s is a secret in a variable", e.Name)
		}
	}
}

// TestSettings checks that numbers, lists and booleans are rendered in the form weft expects.
func TestSettings(t *testing.T) {
	r := mustInstall(t, merge(parse(t, plain), parse(t, "{settings: {max-message-bytes: 33554432, gather: 4ms, pprof: true, allowed-origins: [https://a.example.com]}}")))
	text := one[core.ConfigMap](t, r, "ConfigMap", fullname).Data["weft.yaml"]
	for _, want := range []string{`max-message-bytes: "33554432"`, `gather: "4ms"`, `pprof: "true"`, "allowed-origins:\n  - \"https://a.example.com\""} {
		if !strings.Contains(text, want) {
			t.Errorf("%s is not in\n%s", want, text)
		}
	}
	sum := func(r rendering) string { return podsOf(t, r)["server"].Annotations["checksum/settings"] }
	if sum(r) == sum(mustInstall(t, parse(t, plain))) {
		t.Error("changed settings do not restart the pods")
	}
}

// TestNumbersStayNumbers checks that a large number is never rendered as 1e+06.
func TestNumbersStayNumbers(t *testing.T) {
	r := mustInstall(t, merge(parse(t, plain), parse(t, `
settings: {max-message-bytes: 1000000, accept-rate: 0.5}
extraArgs: [--max-connections, 2000000]
extraEnv: [{name: A, value: 3000000}, {name: B, value: true}, {name: C, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}]
podDisruptionBudget: {maxUnavailable: 4000000}
`)))
	weft := podsOf(t, r)["server"].Spec.Containers[0]
	if env(weft, "A") != "3000000" || env(weft, "B") != "true" || env(weft, "C") != "metadata.uid" || !slices.Equal(weft.Args, []string{"serve", "--max-connections", "2000000"}) {
		t.Errorf("arguments %q, variables %v", weft.Args, weft.Env)
	}
	if got := settings(t, r); got["max-message-bytes"] != "1000000" || got["accept-rate"] != "0.5" {
		t.Errorf("settings: %v", got)
	}
	if b := one[policy.PodDisruptionBudget](t, r, "PodDisruptionBudget").Spec.MaxUnavailable; b.IntValue() != 4000000 {
		t.Errorf("budget: %v", b)
	}
}

// TestExternalCredentials checks that no Secrets are required if credentials come from
// environment variables.
func TestExternalCredentials(t *testing.T) {
	for _, v := range []string{
		"{extraEnvFrom: [{secretRef: {name: weft}}]}",
		"{mode: file, extraEnvFrom: [{secretRef: {name: weft}}]}",
		"{auth: {existingSecret: a}, extraEnvFrom: [{secretRef: {name: weft}}]}",
		"{extraEnv: [{name: WEFT_REDIS_URL, valueFrom: {secretKeyRef: {name: a, key: b}}}, {name: WEFT_AUTH_JWT_SECRET, valueFrom: {secretKeyRef: {name: a, key: c}}}]}",
	} {
		if _, err := install(parse(t, v)); err != nil {
			t.Errorf("%s: %v", v, err)
		}
	}
}

// TestNetworkPolicy checks exactly which traffic is allowed.
func TestNetworkPolicy(t *testing.T) {
	const some = "networkPolicy: {enabled: true, clientFrom: [{ipBlock: {cidr: 10.1.0.0/16}}], adminFrom: [{ipBlock: {cidr: 10.2.0.0/16}}], redisTo: [{ipBlock: {cidr: 10.3.0.0/16}}], extraEgress: [{ports: [{port: 26379}]}]}"
	r := mustInstall(t, merge(parse(t, plain), parse(t, some), parse(t, "{auth: {existingSecret: '', jwksUrl: 'https://auth.example.com:8443/keys'}}")))
	p := one[networking.NetworkPolicy](t, r, "NetworkPolicy").Spec
	var in, out []string
	for _, rule := range p.Ingress {
		in = append(in, describe(rule.Ports, rule.From))
	}
	for _, rule := range p.Egress {
		out = append(out, describe(rule.Ports, rule.To))
	}
	nodes := "TCP7946 UDP7946 TCP7947 UDP7947: server"
	wantIn := []string{"TCP8080: 10.1.0.0/16 test", nodes, "TCP9090: 10.2.0.0/16"}
	wantOut := []string{"UDP53 TCP53:", nodes, "TCP6379: 10.3.0.0/16", "TCP8443:", "TCP26379:"}
	if !slices.Equal(in, wantIn) || !slices.Equal(out, wantOut) {
		t.Errorf("in\n%q, want\n%q; out\n%q, want\n%q", in, wantIn, out, wantOut)
	}

	r = mustInstall(t, merge(parse(t, plain), parse(t, "{networkPolicy: {enabled: true}}")))
	p = one[networking.NetworkPolicy](t, r, "NetworkPolicy").Spec
	if got := describe(p.Ingress[0].Ports, p.Ingress[0].From); got != "TCP8080:" || len(p.Ingress) != 2 {
		t.Errorf("without selectors everyone reaches the clients' port, and nobody the admin port: %q of %d", got, len(p.Ingress))
	}
	for _, webhooks := range []string{"{webhooks: {existingSecret: w}}", "{extraEnv: [{name: WEFT_WEBHOOK_URL, valueFrom: {secretKeyRef: {name: a, key: b}}}]}"} {
		r = mustInstall(t, merge(parse(t, plain), parse(t, "{networkPolicy: {enabled: true}}"), parse(t, webhooks)))
		out := one[networking.NetworkPolicy](t, r, "NetworkPolicy").Spec.Egress
		if last := out[len(out)-1]; describe(last.Ports, last.To) != "TCP443:" {
			t.Errorf("%s has no egress: %v", webhooks, out)
		}
	}
	r = mustInstall(t, parse(t, "{auth: {existingSecret: a}, redis: {embedded: {enabled: true}}, networkPolicy: {enabled: true}}"))
	p = one[networking.NetworkPolicy](t, r, "NetworkPolicy", fullname+"-redis").Spec
	if got := describe(p.Ingress[0].Ports, p.Ingress[0].From); got != "TCP6379: server" || len(p.Ingress) != 1 || len(p.Egress) != 0 {
		t.Errorf("the embedded Redis: %q", got)
	}
}

func describe(ports []networking.NetworkPolicyPort, peers []networking.NetworkPolicyPeer) string {
	var words []string
	for _, p := range ports {
		protocol := core.ProtocolTCP
		if p.Protocol != nil {
			protocol = *p.Protocol
		}
		words = append(words, string(protocol)+p.Port.String())
	}
	text := strings.Join(words, " ") + ":"
	for _, p := range peers {
		if p.IPBlock != nil {
			text += " " + p.IPBlock.CIDR
		} else {
			text += " " + p.PodSelector.MatchLabels["app.kubernetes.io/component"]
		}
	}
	return text
}

// TestEmbeddedRedis checks that Redis gets a volume only with persistence, and that rendering is
// deterministic.
func TestEmbeddedRedis(t *testing.T) {
	for _, kept := range []bool{true, false} {
		r := mustInstall(t, values{"auth": values{"existingSecret": "a"}, "redis": values{"embedded": values{"enabled": true, "persistence": values{"enabled": kept}}}})
		set := one[apps.StatefulSet](t, r, "StatefulSet").Spec
		if (len(set.VolumeClaimTemplates) == 1) != kept {
			t.Errorf("kept: %v, %d claims", kept, len(set.VolumeClaimTemplates))
		}
		if !slices.Contains(set.Template.Spec.Containers[0].Args, "--appendonly") {
			t.Error("the append-only file is off")
		}
		secret := one[core.Secret](t, r, "Secret", fullname+"-redis")
		if got, want := secret.StringData["redis-url"], "redis://canvas-weft-redis.rooms.svc:6379/0"; got != want {
			t.Errorf("the URL is %s, want %s", got, want)
		}
		if again := mustInstall(t, values{"auth": values{"existingSecret": "a"}, "redis": values{"embedded": values{"enabled": true, "persistence": values{"enabled": kept}}}}); string(again.stream()) != string(r.stream()) {
			t.Error("rendered twice, it differs: it would change at every sync of a GitOps controller")
		}
		if strings.Count(r.notes, "not for production") != 1 {
			t.Errorf("the notes do not say that it is not for production:\n%s", r.notes)
		}
	}
}

// TestEmbeddedRedisSurvivesUpgrade checks that a chart upgrade does not replace the Redis pod, which could
// lose all rooms.
func TestEmbeddedRedisSurvivesUpgrade(t *testing.T) {
	v := parse(t, "{auth: {existingSecret: a}, redis: {embedded: {enabled: true, persistence: {enabled: false}}}, commonLabels: {team: canvas}}")
	newer := t.TempDir()
	if err := os.CopyFS(newer, os.DirFS(chartDir)); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(newer, "Chart.yaml"), []byte("{apiVersion: v2, name: weft, version: 99.0.0, appVersion: v99.0.0}"), 0o600); err != nil {
		t.Fatal(err)
	}
	upgraded, err := installChart(releaseName, newer, v)
	if err != nil {
		t.Fatal(err)
	}
	before, after := podsOf(t, mustInstall(t, v))["redis"], podsOf(t, upgraded)["redis"]
	if !reflect.DeepEqual(before, after) {
		t.Errorf("the pod changes from\n%+v to\n%+v", before, after)
	}
	if before.Labels["team"] != "canvas" {
		t.Errorf("it has the labels %v", before.Labels)
	}
}

// TestExtras checks that the user's additions are rendered, with their templates expanded.
func TestExtras(t *testing.T) {
	r := mustInstall(t, ciValues(t)["full-values.yaml"])
	pod := podsOf(t, r)["server"]
	spec, weft := pod.Spec, pod.Spec.Containers[0]
	if weft.Image != "registry.example.com/team/weft@sha256:"+strings.Repeat("0123456789abcdef", 4) {
		t.Errorf("the image is %s", weft.Image)
	}
	if env(weft, "GOMEMLIMIT") != "1800MiB" || len(weft.EnvFrom) != 1 || !slices.Contains(weft.Args, "--pprof") {
		t.Errorf("extras of the container: %v %v %v", weft.Env, weft.EnvFrom, weft.Args)
	}
	if len(spec.Containers) != 2 || len(spec.InitContainers) != 1 || spec.PriorityClassName != "high" || spec.NodeSelector["kubernetes.io/os"] != "linux" ||
		len(spec.Tolerations) != 1 || spec.Affinity == nil || len(spec.ImagePullSecrets) != 1 {
		t.Errorf("extras of the pod: %+v", spec)
	}
	if pod.Labels["tier"] != "realtime" || pod.Labels["team"] != "canvas" || pod.Annotations["example.com/scrape"] != "no" {
		t.Errorf("labels and annotations: %v, %v", pod.Labels, pod.Annotations)
	}
	labelled := mustInstall(t, merge(parse(t, plain), parse(t, "{commonLabels: {app.kubernetes.io/part-of: shop, app.kubernetes.io/component: shop}}")))
	for _, o := range labelled.objects {
		if o.Metadata.Labels["app.kubernetes.io/part-of"] != "shop" || o.Metadata.Labels["app.kubernetes.io/component"] == "shop" {
			t.Errorf("%s: may be a part of another application, and must be what the chart selects: %v", o, o.Metadata.Labels)
		}
	}
	r2 := mustInstall(t, merge(parse(t, plain), parse(t, "{podAnnotations: {checksum/settings: mine}}")))
	if sum := podsOf(t, r2)["server"].Annotations["checksum/settings"]; len(sum) != 64 {
		t.Errorf("pods would not restart when settings change: the checksum is %q", sum)
	}
	for _, name := range []string{"canvas-extra", "canvas-text"} {
		if got := one[core.ConfigMap](t, r, "ConfigMap", name).Data["release"]; got != releaseName {
			t.Errorf("%s: the template in it became %q", name, got)
		}
	}
}

// TestSpread checks that the nodes, and only the nodes, are spread by default.
func TestSpread(t *testing.T) {
	pod := podsOf(t, mustInstall(t, parse(t, plain)))["server"]
	var keys []string
	for _, c := range pod.Spec.TopologySpreadConstraints {
		keys = append(keys, c.TopologyKey)
		if !selects(c.LabelSelector, pod.Labels) || !slices.Equal(c.MatchLabelKeys, []string{"pod-template-hash"}) {
			t.Errorf("the constraint %+v does not select the new pods", c)
		}
	}
	if !slices.Equal(keys, []string{"topology.kubernetes.io/zone", "kubernetes.io/hostname"}) {
		t.Errorf("spread by %v", keys)
	}
	own := mustInstall(t, merge(parse(t, plain), parse(t, "{topologySpreadConstraints: [{maxSkew: 2, topologyKey: rack, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {a: b}}}]}")))
	if c := podsOf(t, own)["server"].Spec.TopologySpreadConstraints; len(c) != 1 || !maps.Equal(c[0].LabelSelector.MatchLabels, map[string]string{"a": "b"}) || c[0].MatchLabelKeys != nil {
		t.Errorf("own constraints became %+v", c)
	}
}

// TestNames checks that derived names are valid for any release name.
func TestNames(t *testing.T) {
	for _, v := range []values{
		{"fullnameOverride": strings.Repeat("canvas-", 9) + "x"},
		{"nameOverride": strings.Repeat("n", 63)},
		{"nameOverride": strings.Repeat("n", 44) + "--x"}, // truncated between the hyphens
	} {
		r := mustInstall(t, merge(parse(t, "{auth: {existingSecret: a}, redis: {embedded: {enabled: true}}}"), v))
		checkRules(t, r)
		for _, o := range r.objects {
			if o.Kind == "StatefulSet" && len(o.Metadata.Name) > 52 { // name plus hash must fit in a label
				t.Errorf("%s has a name of %d bytes", o, len(o.Metadata.Name))
			}
		}
	}
}

// TestReleaseNames checks that Service names, which are more restricted than release names, stay
// distinct when truncated.
func TestReleaseNames(t *testing.T) {
	made := map[string]bool{}
	long := strings.Repeat("canvas-", 7)
	for _, release := range []string{"2026.canvas", "1e3", "true", long + "one", long + "two"} {
		r, err := installChart(release, chartDir, parse(t, plain))
		if err != nil {
			t.Errorf("%s: %v", release, err)
			continue
		}
		checkRules(t, r)
		name := serverName(t, r)
		if made[name] || !regexp.MustCompile(`^[a-z][-a-z0-9]{0,45}$`).MatchString(name) {
			t.Errorf("%s: the Service is called %s", release, name)
		}
		made[name] = true
	}
}

// TestAsADependency checks that the chart works as a subchart with global values, and can be
// disabled.
func TestAsADependency(t *testing.T) {
	parent := t.TempDir()
	if err := os.CopyFS(filepath.Join(parent, "charts", "weft"), os.DirFS(chartDir)); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"weft", "weftProd", "weft_prod"} {
		chart := "{apiVersion: v2, name: app, version: 1.0.0, dependencies: [{name: weft, alias: " + name + ", version: '*', condition: " + name + ".enabled}]}"
		if err := os.WriteFile(filepath.Join(parent, "Chart.yaml"), []byte(chart), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, enabled := range []bool{true, false} {
			r, err := installChart(releaseName, parent, values{
				"global": values{"domain": "example.com"},
				name:     merge(parse(t, plain), values{"enabled": enabled}),
			})
			if err != nil {
				t.Fatal(err)
			}
			if r.has("Deployment") != enabled {
				t.Errorf("%s enabled: %v, made: %v", name, enabled, r.objects)
			}
			if enabled && !regexp.MustCompile(`^canvas-weft(-?prod)?$`).MatchString(serverName(t, r)) {
				t.Errorf("%s: the Service is called %s", name, serverName(t, r))
			}
		}
	}
}

// TestMetricsExist checks that the alerts and the dashboard query only metrics that weft exports.
func TestMetricsExist(t *testing.T) {
	var source strings.Builder
	for _, dir := range []string{"cluster", "cmd/weft/internal/server", "internal/assembly", "room", "room/roomhttp", "wsconn"} {
		files, err := filepath.Glob("../../" + dir + "/*.go")
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			source.Write(text)
		}
	}
	for _, file := range []string{"alerts.yaml", "dashboard.json"} {
		text, err := os.ReadFile(filepath.Join(chartDir, "files", file))
		if err != nil {
			t.Fatal(err)
		}
		names := regexp.MustCompile(`weft_[a-z_]+`).FindAllString(string(text), -1) // including histogram suffixes
		if len(names) == 0 {
			t.Errorf("%s has no query", file)
		}
		for _, name := range names {
			// The source adds the prefix of cluster metrics in one place.
			name = strings.TrimPrefix(name, "weft_cluster_")
			for _, ending := range []string{"_bucket", "_sum", "_count"} {
				name = strings.TrimSuffix(name, ending)
			}
			if !strings.Contains(source.String(), `"`+name+`"`) {
				t.Errorf("%s queries %s, which weft does not export", file, name)
			}
		}
	}
}

// TestAlertsSayWhatToDo checks that every alert links to an existing heading in the docs and
// queries only this release's series.
func TestAlertsSayWhatToDo(t *testing.T) {
	page, err := os.ReadFile("../../docs/alerts.md")
	if err != nil {
		t.Fatal(err)
	}
	type alert struct {
		Alert, Expr string
		Annotations map[string]string
	}
	made := one[struct {
		Spec struct{ Groups []struct{ Rules []alert } }
	}](t, mustInstall(t, merge(parse(t, plain), parse(t, "prometheusRule: {enabled: true}"))), "PrometheusRule")
	rules := made.Spec.Groups[0].Rules
	if len(rules) != 22 {
		t.Errorf("%d alerts", len(rules))
	}
	for _, r := range rules {
		link := "https://github.com/weftsync/weft/blob/main/docs/alerts.md#" + strings.ToLower(r.Alert)
		if r.Annotations["runbook_url"] != link || !strings.Contains(string(page), "\n## "+r.Alert+"\n") {
			t.Errorf("%s says %q, and docs/alerts.md has no such heading", r.Alert, r.Annotations["runbook_url"])
		}
		if of := fmt.Sprintf(`job="%s-admin", namespace="%s"`, fullname, namespace); !strings.Contains(r.Expr, of) {
			t.Errorf("%s asks for %s", r.Alert, r.Expr)
		}
	}
	if n := strings.Count(string(page), "\n## "); n != len(rules) {
		t.Errorf("docs/alerts.md has %d headings for %d alerts", n, len(rules))
	}
}

// Rules are files in the mounted ConfigMap, and a change of them restarts no pod.
func TestRulesAreFiles(t *testing.T) {
	var checksums []string
	for content, want := range map[string]string{`"schema: schema.json\n"`: "schema: schema.json\n", "{oldestBuild: 20270101}": `{"oldestBuild":20270101}`} {
		r := mustInstall(t, merge(parse(t, plain), parse(t, "rules: {schema: '{\"components\": {}}', content: "+content+"}")))
		pod := podsOf(t, r)["server"]
		checksums = append(checksums, pod.Annotations["checksum/settings"])
		files := one[core.ConfigMap](t, r, "ConfigMap").Data
		if files["rules.yaml"] != want || files["schema.json"] != `{"components": {}}` || env(pod.Spec.Containers[0], "WEFT_RULES_FILE") != "/etc/weft/config/rules.yaml" {
			t.Errorf("%s: the files are %q", content, files)
		}
	}
	if checksums[0] != checksums[1] {
		t.Error("other rules restart the pods")
	}
	if _, err := install(merge(parse(t, plain), parse(t, `rules: {content: ""}`))); err == nil || !strings.Contains(err.Error(), "write {}") {
		t.Errorf("an empty rules file: %v", err)
	}
}
