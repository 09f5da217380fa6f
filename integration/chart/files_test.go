package chart

import (
	"slices"
	"testing"

	networking "k8s.io/api/networking/v1"
)

// filesAreOn requires the variable to be set either way, because the server's default is not the chart's to rely on.
func filesAreOn(t *testing.T, r rendering) bool {
	t.Helper()
	env := environ(podsOf(t, r)["server"].Spec.Containers[0], t.TempDir())
	on := slices.Contains(env, "WEFT_FILES=true")
	if on == slices.Contains(env, "WEFT_FILES=false") {
		t.Errorf("WEFT_FILES must be set once: %q", env)
	}
	return on
}

func TestFilesAreOnWhereTheyHaveAPlace(t *testing.T) {
	for v, want := range map[string]bool{"{}": false, "{mode: file}": true, bucket: true, "{mode: file, files: {enabled: false}}": false} {
		if on := filesAreOn(t, mustInstall(t, merge(parse(t, plain), parse(t, v)))); on != want {
			t.Errorf("%s: files are on: %v", v, on)
		}
	}
}

// ingress-nginx refuses bodies over 1 MB unless it is told otherwise.
func TestFilesPassTheIngress(t *testing.T) {
	const nginx = "{loadBalancer: {profile: nginx}, ingress: {enabled: true, hosts: [{host: canvas.example.com, paths: [{path: /, pathType: Prefix}]}]}}"
	for v, want := range map[string]bool{"{}": true, "{files: null}": true, "{files: {enabled: true}}": true, "{files: {enabled: false}}": false} {
		r := mustInstall(t, merge(parse(t, plain), parse(t, bucket), parse(t, nginx), parse(t, v)))
		on := filesAreOn(t, r)
		limit := one[networking.Ingress](t, r, "Ingress").Annotations["nginx.ingress.kubernetes.io/proxy-body-size"]
		if on != want || (limit == "0") != want {
			t.Errorf("%s: files are on: %v, and the limit on bodies is %q", v, on, limit)
		}
	}
}
