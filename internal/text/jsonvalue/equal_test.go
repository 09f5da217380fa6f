package jsonvalue

import "testing"

func TestValues(t *testing.T) {
	for _, c := range []struct {
		a, b string
		same bool
	}{
		{`1285704473650888701`, `1285704473650888702`, false},
		{`{"a":[1285704473650888701]}`, `{"a":[1285704473650888702]}`, false},
		{`9007199254740993.0`, `9007199254740992.0`, false},
		{`1285704473650888701`, `1.285704473650888701e+18`, true},
		{`1e400`, `2e400`, false},
		{`1e400`, `10E399`, true},
		{`100`, `1.00e2`, true},
		{`0.05`, `5e-2`, true},
		{`0.05`, `0.5`, false},
		{`-0`, `0.0e7`, true},
		{`-1`, `1`, false},
		{`0`, `1e-999`, false},
		{`{"a":1,"b":"é"}`, `{ "b":"\u00e9", "a":1.0 }`, true},
		{`{"a":1}`, `{"a":1,"b":2}`, false},
		{`[1,2]`, `[2,1]`, false},
		{`"1"`, `1`, false},
		{`"\ud800"`, `"\ud801"`, false},
		{`true`, `false`, false},
	} {
		if Equal([]byte(c.a), []byte(c.b)) != c.same || Equal([]byte(c.b), []byte(c.a)) != c.same {
			t.Errorf("%s and %s: want same=%v", c.a, c.b, c.same)
		}
	}
}
