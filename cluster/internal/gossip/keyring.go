package gossip

import (
	"bytes"
	"encoding/base64"
	"errors"
	"slices"

	"github.com/hashicorp/memberlist"
)

// Keyring builds a keyring from base64 keys. It returns nil if there are none.
func Keyring(texts []string) (*memberlist.Keyring, error) {
	keys, err := ParseKeys(texts)
	if err != nil || len(keys) == 0 {
		return nil, err
	}
	return memberlist.NewKeyring(keys, keys[0])
}

// ReplaceKeys replaces all keys in ring. The first key is used for encryption.
func ReplaceKeys(ring *memberlist.Keyring, keys [][]byte) error {
	for _, key := range keys {
		if err := ring.AddKey(key); err != nil {
			return err
		}
	}
	// UseKey moves a key to the front. The old keys end up last, where removing them shifts no
	// other key. The library would shift keys in place, racing with its readers.
	for _, key := range slices.Backward(keys) {
		if err := ring.UseKey(key); err != nil {
			return err
		}
	}
	for _, old := range slices.Backward(slices.Clone(ring.GetKeys())) {
		if slices.ContainsFunc(keys, func(k []byte) bool { return bytes.Equal(k, old) }) {
			break
		}
		if err := ring.RemoveKey(old); err != nil {
			return err
		}
	}
	return nil
}

// ParseKeys decodes keys. Its error never quotes them, and is phrased as the problem of a
// [room.ConfigError].
func ParseKeys(texts []string) ([][]byte, error) {
	var keys [][]byte
	for _, text := range texts {
		key, err := base64.StdEncoding.DecodeString(text)
		if err != nil {
			return nil, errors.New("is not base64: `openssl rand -base64 32` makes a key")
		}
		if err := memberlist.ValidateKey(key); err != nil {
			return nil, errors.New("does not decode to 16, 24 or 32 bytes: `openssl rand -base64 32` makes a key")
		}
		keys = append(keys, key)
	}
	return keys, nil
}
