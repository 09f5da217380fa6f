package format

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"encoding/hex"
	"slices"
	"strings"
)

// The keys and key prefixes of an archive's objects.
const (
	LeaseRecordKey = "archive"
	ProbeKey       = "knock"    // the liveness probe of the lease's holder
	MetadataKey    = "memos"    // the entries that belong to no room, such as revocations
	RoundKey       = "thinning" // the progress of the periodic thinning of all rooms
	HeadsPrefix    = "heads/"
	ErasedPrefix   = "erased/"   // the notes that schedule a second sweep after an erasure
	DamagedPrefix  = "damaged/"  // the objects that a repair has quarantined
	WebhooksPrefix = "webhooks/" // the undelivered webhooks of a single node that has stopped
	SelfTestPrefix = "probe/"    // the scratch objects that test conditional writes

	// FirstWriteName names an object under [DataPrefix] that exists from before a room's first upload until its first
	// head is stored. The object distinguishes a failed first write from a room that has lost its head.
	FirstWriteName = "first"
	// MaxID is the length in bytes of the longest room id whose keys every backend accepts.
	MaxID = 550

	headSuffix = ".h"
	// folderEnd ends a part of a long id. It sorts after headSuffix, with or without the slash, so a server
	// that walks folders by name lists keys in bytewise order too.
	folderEnd  = "_/"
	folderSize = 200
	nameBytes  = 10
)

// base32hex preserves bytewise order, so a listing of heads is sorted by room id.
var base32hex = base32.NewEncoding("0123456789abcdefghijklmnopqrstuv").WithPadding(base32.NoPadding)

// RandomName returns 80 random bits as text, for object names, ids and tokens.
func RandomName() string {
	var b [nameBytes]byte
	_, _ = rand.Read(b[:]) // rand.Read never fails
	return base32hex.EncodeToString(b[:])
}

// IsName reports whether name has the form of a [RandomName].
func IsName(name string) bool {
	b, err := base32hex.DecodeString(name)
	return err == nil && len(b) == nameBytes && base32hex.EncodeToString(b) == name
}

// EncodeID encodes a room id, which may hold any bytes, for use in keys and JSON.
func EncodeID(id string) string { return base32hex.EncodeToString([]byte(id)) }

// DecodeID is the inverse of [EncodeID].
func DecodeID(encoded string) (string, error) {
	id, err := base32hex.DecodeString(encoded)
	return string(id), err
}

// HeadKey returns the key of a room's head.
func HeadKey(id string) string {
	if id == "" {
		return HeadsPrefix + "0" + headSuffix // no other id encodes to one digit, and a file named .h would be hidden
	}
	return HeadPath(EncodeID(id)) + headSuffix
}

// HeadPath returns the key prefix of the heads whose encoded id begins with encoded.
func HeadPath(encoded string) string {
	path := HeadsPrefix
	for ; len(encoded) > folderSize; encoded = encoded[folderSize:] {
		path += encoded[:folderSize] + folderEnd
	}
	return path + encoded
}

// HeadsAround returns a key prefix of all heads whose id begins with prefix. Other heads may have it too: the last digit of an
// encoded prefix may also hold bits of an id's next byte, and so is omitted.
func HeadsAround(prefix string) string { return HeadPath(EncodeID(prefix)[:len(prefix)*8/5]) }

// PartID returns the id of the archive that has the rooms with a prefix from another archive.
func PartID(id, prefix string) string {
	sum := sha256.Sum256([]byte(id + "/" + prefix))
	return base32hex.EncodeToString(sum[:nameBytes])
}

// RoomOf is the inverse of [HeadKey]. ok is false if key is not the key of a head.
func RoomOf(key string) (id string, ok bool) {
	encoded := strings.TrimSuffix(strings.TrimPrefix(key, HeadsPrefix), headSuffix)
	id, _ = DecodeID(strings.ReplaceAll(encoded, folderEnd, "")) // an invalid key fails the comparison below
	return id, HeadKey(id) == key
}

// DataPrefix returns the key prefix of a room's objects. Its length is fixed, so it matches no other room's keys.
func DataPrefix(id string) string {
	sum := sha256.Sum256([]byte(id))
	return "data/" + hex.EncodeToString(sum[:]) + "/"
}

// QuarantinePrefix returns the key prefix under which a repair keeps a room's damaged objects. Each name there begins
// with the timestamp of the room's last erasure, so that a later erasure knows which objects to delete.
func QuarantinePrefix(id string) string {
	return DamagedPrefix + strings.TrimPrefix(DataPrefix(id), "data/")
}

// KeysOf returns the keys of the given objects of a room.
func KeysOf(id string, objects []Object) (keys []string) {
	prefix := DataPrefix(id)
	for _, o := range objects {
		keys = append(keys, prefix+o.Name)
	}
	return keys
}

// Without returns the keys that are not among others. It sorts others in place.
func Without(keys, others []string) []string {
	slices.Sort(others)
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
		_, found := slices.BinarySearch(others, key)
		return found
	})
}
