package settings

import (
	"os"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/weftsync/weft/internal/testutil/lists"
)

// The Helm chart puts its settings value in a ConfigMap, which is widely readable. It therefore
// rejects secrets there and says where they belong.
func TestChartRefusesSecrets(t *testing.T) {
	refused := map[string]string{}
	chartList(t, "weft.reservedSettings", refused)
	known := []string{"config"}
	for _, s := range new(Server).Table().All() {
		known = append(known, s.Name)
		if s.Secret && !strings.Contains(refused[s.Name], "Secret") {
			t.Errorf("for the secret setting %s the chart says %q, which names no Secret", s.Name, refused[s.Name])
		}
	}
	for name := range refused {
		if !slices.Contains(known, name) {
			t.Errorf("the chart refuses %s, which is not a setting", name)
		}
	}
}

// The chart knows which settings weft rejects without Redis or with a different authorizer.
func TestChartKnowsWhereSettingsApply(t *testing.T) {
	refused, only := map[string]string{}, map[string][]string{}
	chartList(t, "weft.reservedSettings", refused)
	chartList(t, "weft.settingsOnlyFor", only)
	for mode, name := range map[Mode]string{InCluster: "cluster", ByJWT: "jwt", ByWebhook: "webhook"} {
		var want []string
		for _, s := range new(Server).Table().All() {
			applies := s.Only == mode || mode == InCluster && (s.Only == InClusterOrWithArchive || s.Only == InClusterWithArchive)
			if _, ours := refused[s.Name]; applies && (!ours || mode != InCluster) {
				want = append(want, s.Name)
			}
		}
		if difference := lists.Difference(only[name], want); difference != "" {
			t.Errorf("%s: the chart's list is wrong:%s", name, difference)
		}
	}
}

// chartList reads a list of settings that one of the chart's templates holds.
func chartList(t *testing.T, template string, into any) {
	t.Helper()
	text, err := os.ReadFile("../../../../helm/weft/templates/_checks.tpl")
	if err != nil {
		t.Fatal(err)
	}
	_, after, _ := strings.Cut(string(text), `{{- define "`+template+`" -}}`)
	list, _, found := strings.Cut(after, "{{- end }}")
	if err := yaml.Unmarshal([]byte(list), into); err != nil || !found {
		t.Fatalf("the chart has no list %s: %v", template, err)
	}
}
