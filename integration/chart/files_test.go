package chart

import (
	"slices"
	"testing"

	networking "k8s.io/api/networking/v1"
)

// ingress-nginx refuses bodies over 1 MB unless it is told otherwise.
func TestFilesPassTheIngress(t *testing.T) {
	const nginx = "{loadBalancer: {profile: nginx}, ingress: {enabled: true, hosts: [{host: canvas.example.com, paths: [{path: /, pathType: Prefix}]}]}}"
	for v, want := range map[string]bool{"{}": false, "{files: null}": false, "{files: {enabled: true}}": true} {
		r := mustInstall(t, merge(parse(t, plain), parse(t, bucket), parse(t, nginx), parse(t, v)))
		on := slices.Contains(environ(podsOf(t, r)["server"].Spec.Containers[0], t.TempDir()), "WEFT_FILES=true")
		limit := one[networking.Ingress](t, r, "Ingress").Annotations["nginx.ingress.kubernetes.io/proxy-body-size"]
		if on != want || (limit == "0") != want {
			t.Errorf("%s: files are on: %v, and the limit on bodies is %q", v, on, limit)
		}
	}
}
