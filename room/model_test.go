package room

import (
	"encoding/json"
	"math"
)

type object = map[string]any

func float(v any) float64 {
	n, ok := v.(json.Number)
	if !ok {
		return math.NaN()
	}
	f, _ := n.Float64()
	return f
}
