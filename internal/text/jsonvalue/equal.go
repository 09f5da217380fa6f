package jsonvalue

import (
	"bytes"
	"encoding/json/jsontext"
	"math/big"
)

// This file compares JSON by value, without rounding numbers.

// Equal reports whether two JSON texts are the same value, whatever their spacing, escapes, member
// order and spelling of numbers. Texts with duplicate names or invalid Unicode equal only themselves.
func Equal(a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}
	x, y := ordered(a), ordered(b)
	for x != nil && y != nil {
		s, err := x.ReadToken()
		if err != nil {
			return false
		}
		t, err := y.ReadToken()
		switch {
		case err != nil, s.Kind() != t.Kind():
			return false
		case s.Kind() == '"' && s.String() != t.String():
			return false
		case s.Kind() == '0' && !EqualNumbers([]byte(s.String()), []byte(t.String())):
			return false
		case x.StackDepth() == 0:
			return true
		}
	}
	return false
}

// ordered returns a decoder for text with its members sorted, or nil if text is not strict JSON.
func ordered(text []byte) *jsontext.Decoder {
	v := jsontext.Value(bytes.Clone(text))
	if v.Canonicalize(jsontext.CanonicalizeRawInts(false), jsontext.CanonicalizeRawFloats(false)) != nil {
		return nil
	}
	return jsontext.NewDecoder(bytes.NewBuffer(v))
}

// EqualNumbers reports whether two JSON numbers have exactly the same value.
func EqualNumbers(a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}
	x, xPower := scientific(a)
	y, yPower := scientific(b)
	if len(x) == 0 || len(y) == 0 {
		return len(x) == len(y) // zero has no sign
	}
	return (a[0] == '-') == (b[0] == '-') && bytes.Equal(x, y) && xPower != nil && yPower != nil && xPower.Cmp(yPower) == 0
}

// maxExponent bounds the digits of an exponent, since parsing them takes quadratic time.
const maxExponent = 100

// scientific returns a number's magnitude as digits without leading or trailing zeros, times a power
// of ten. The power is nil if it is too long.
func scientific(number []byte) (digits []byte, power *big.Int) {
	number, power = bytes.TrimPrefix(number, []byte("-")), new(big.Int)
	var exponent []byte
	if i := bytes.IndexAny(number, "eE"); i >= 0 {
		number, exponent = number[:i], number[i+1:]
	}
	whole, fraction, _ := bytes.Cut(number, []byte("."))
	all := append(bytes.Clone(whole), fraction...)
	digits = bytes.TrimRight(all, "0")
	shift := big.NewInt(int64(len(all) - len(digits) - len(fraction)))
	digits = bytes.TrimLeft(digits, "0")
	if len(exponent) > maxExponent {
		return digits, nil
	}
	if exponent != nil {
		power.SetString(string(exponent), 10)
	}
	return digits, power.Add(power, shift)
}
