package jsonvalue

import (
	"encoding/json"
	"errors"
	"math"
	"math/big"
	"strconv"
	"strings"
)

// This file reads an id that JSON gives as a string or as a number, so that 17 and "17" name
// the same user wherever they are compared.

// ID is an id as text. It is empty if it was absent or null.
type ID string

// UnmarshalJSON accepts what [IDText] accepts, and null.
func (id *ID) UnmarshalJSON(raw []byte) error {
	text, ok := IDText(raw)
	if !ok && string(raw) != "null" {
		return errors.New("an id must be a string or a number")
	}
	*id = ID(text)
	return nil
}

// IDText returns the id in a JSON value, and false if the value is neither a string nor a number. An
// integer keeps all its digits, however large it is.
func IDText(raw []byte) (string, bool) {
	var text string
	if len(raw) > 0 && raw[0] == '"' {
		err := json.Unmarshal(raw, &text)
		return text, err == nil
	}
	var number json.Number
	if json.Unmarshal(raw, &number) != nil || number == "" {
		return "", false
	}
	return digits(string(number)), true
}

// maxRewrittenLen bounds the work that digits does for one number.
const maxRewrittenLen = 100

// digits rewrites a whole number such as 17.0 or 1.7e1, which encoders that hold all numbers as
// floats produce, as plain digits. Other numbers stay as they are written.
func digits(number string) string {
	if strings.Trim(number, "-0.") == "" {
		return "0"
	}
	if size, err := strconv.ParseFloat(number, 64); err != nil || math.Abs(size) < 1 || len(number) > maxRewrittenLen {
		return number
	}
	if exact, ok := new(big.Rat).SetString(number); ok && exact.IsInt() {
		return exact.Num().String()
	}
	return number
}
