package settings

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/authz/apikeys"
	"github.com/weftsync/weft/cluster"
	"github.com/weftsync/weft/internal/storage/osfile"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/webhook"
)

// A File is a file of secrets or rules that a setting names, or whose content a setting holds.
type File struct {
	Setting *Setting
	Path    string // as configured; empty if the setting holds the content
	Content []byte // as read with the settings

	extraWarnings func(content []byte) []string // further warnings; may be nil
}

// maxSecretFile bounds a file of keys or certificates, in bytes.
const maxSecretFile = 1 << 20

// lineFiles are the settings whose files hold one secret per line.
var lineFiles = []string{secretFileName, "gossip-key-file", "redis-url-file", "archive-url-file", "webhook-secret-file"}

// emptyMeans says, by setting and field, what an empty list in a YAML file means.
var emptyMeans = map[string]map[string]string{
	"api-keys-file": {"rooms": "no rooms (unlike in the webhooks file); leave it out to allow all rooms"},
	"webhooks-file": {
		"rooms":  "all rooms (unlike in the API keys file); leave it out if you want all rooms, or remove the endpoint if you want none",
		"events": "all events; leave it out if you want all events, or remove the endpoint if you want none",
	},
}

// Read reads and decodes the file again, and renews its setting's warnings. The error completes the
// sentence "the file …".
func (f *File) Read() ([]byte, error) {
	if f.Setting == nil { // no rules of a setting apply
		return ReadFile(f.Path, maxSecretFile)
	}
	content, err := osfile.ReadLimited(f.Path, maxSecretFile)
	if err != nil {
		return nil, err
	}
	name := f.Setting.Name
	if name == secretFileName {
		content, err = decodeSigningSecrets(content)
	} else {
		content, err = decode(content)
	}
	if err != nil {
		return nil, err
	}
	var warnings []string
	if slices.Contains(lineFiles, name) {
		warnings, err = checkLines(content)
	} else if meanings := emptyMeans[name]; meanings != nil {
		warnings = emptyLists(content, meanings)
	}
	if f.extraWarnings != nil {
		warnings = append(warnings, f.extraWarnings(content)...)
	}
	f.Setting.warnings = nil
	for _, text := range warnings {
		f.Setting.warnings = append(f.Setting.warnings, fmt.Sprintf("%q %s", f.Path, text))
	}
	return content, err
}

// inline returns the content that a setting of the kind [FileContent] holds, or nil if it is not set.
func (s *Setting) inline() *File {
	text := s.text
	if text == "" {
		return nil
	}
	if !strings.Contains(strings.TrimSpace(text), "\n") { // with several lines, the indentation counts
		text = trimValue(text)
	}
	s.warnings = emptyLists([]byte(text), emptyMeans[s.Name+"-file"])
	return &File{Setting: s, Content: []byte(text)}
}

// Refuse reports a problem with the file as an error of its setting.
func (f *File) Refuse(why error) error {
	if bad, ok := errors.AsType[*room.ConfigError](why); ok {
		why = bad.Problem
	}
	return f.Setting.refuse(why)
}

// Secrets parses a file of shared secrets.
func Secrets(content []byte) (secrets [][]byte) {
	for _, line := range Lines(content) {
		secrets = append(secrets, []byte(line))
	}
	return secrets
}

// RedisURL parses a file that holds a Redis URL.
func RedisURL(content []byte) (*redis.UniversalOptions, error) {
	line, err := onlyLine(content)
	if err != nil {
		return nil, err
	}
	return cluster.ParseRedisURL(line)
}

// onlyLine parses a file that holds one value.
func onlyLine(content []byte) (string, error) {
	if _, err := checkLines(content); err != nil {
		return "", err
	}
	lines := Lines(content)
	if len(lines) > 1 {
		return "", errors.New("has more than one line besides comments, which begin with # and a space")
	}
	return trimValue(strings.Join(lines, "")), nil
}

func atLeastOne[T any](lines []T) error {
	if len(lines) == 0 {
		return errors.New("is empty or has only blank lines and comments")
	}
	return nil
}

// readFiles loads the files named by settings into the corresponding fields.
func (o *Server) readFiles(t Table) (problems []error) {
	read := func(name, path string, use func(content []byte) error) *File {
		if path == "" {
			return nil
		}
		f := &File{Setting: t.find(name), Path: path}
		if name == "webhooks-file" {
			f.extraWarnings = o.Webhooks.undeliverable
		}
		var err error
		if f.Content, err = f.Read(); err == nil {
			err = use(f.Content)
		}
		if err != nil {
			problems = append(problems, f.Refuse(err))
		}
		return f
	}
	// either reads the file in name-file, or else the content in name.
	either := func(name, path string, use func(content []byte) error) *File {
		f := t.find(name).inline()
		if path != "" || f == nil {
			return read(name+"-file", path, use)
		}
		if err := use(f.Content); err != nil {
			problems = append(problems, f.Refuse(err))
		}
		if name == "webhooks" {
			f.Setting.warnings = append(f.Setting.warnings, o.Webhooks.undeliverable(f.Content)...)
		}
		return f
	}
	o.SecretFile = read(secretFileName, o.Auth.secretFile, func(content []byte) error {
		o.Auth.JWT.Secrets = Secrets(content)
		return atLeastOne(o.Auth.JWT.Secrets)
	})
	read("auth-public-key-file", o.Auth.publicKeyFile, func(content []byte) error {
		o.Auth.JWT.PublicKey = content
		return atLeastOne(Lines(content))
	})
	o.GossipKeyFile = read("gossip-key-file", o.files.gossipKeys, func(content []byte) error {
		o.Cluster.GossipKeys = Lines(content)
		return atLeastOne(o.Cluster.GossipKeys)
	})
	o.RedisURLFile = read("redis-url-file", o.files.redisURL, func(content []byte) (err error) {
		o.Cluster.Redis, err = RedisURL(content)
		return err
	})
	if err := o.Archive.ReadFile(t); err != nil {
		problems = append(problems, err)
	}
	o.APIKeys = either("api-keys", o.files.apiKeys, new(apikeys.Keys).Set)
	o.RulesFile = either("rules", o.files.rules, o.readRules)
	if s := t.find("rules"); s.IsEmpty() && o.RulesFile == nil { // as from --rules "$(cat FILE)"
		problems = append(problems, s.Invalid("is empty; to have no rules, write {} or leave it out"))
	}
	o.warnOfRules(o.Rooms.Rules)
	read("redis-ca-file", o.files.redisCA, func(content []byte) error {
		if o.Cluster.Redis == nil {
			return nil // reported elsewhere
		}
		return cluster.TrustOnly(o.Cluster.Redis, content)
	})
	if err := o.redisCert.Apply(o.Cluster.Redis); err != nil {
		problems = append(problems, err)
	}
	o.Webhooks.File = either("webhooks", o.Webhooks.file, func(content []byte) (err error) {
		o.Webhooks.Endpoints, err = webhook.ParseEndpoints(content)
		return err
	})
	o.Webhooks.SecretFile = either("webhook-secret", o.Webhooks.secretFile, func(content []byte) (err error) {
		o.Webhooks.Endpoints, err = o.Webhooks.WithSecret(content)
		return err
	})
	return problems
}
