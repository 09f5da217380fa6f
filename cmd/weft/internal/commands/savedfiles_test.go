package commands

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/golang-jwt/jwt/v5"

	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/clitest"
)

func inUTF16(text string, order binary.AppendByteOrder) string {
	var data []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		data = order.AppendUint16(data, unit)
	}
	return string(data)
}

// asSaved returns text as various editors and shells save it.
func asSaved(text string) map[string]string {
	windows := strings.ReplaceAll(text, "\n", "\r\n")
	return map[string]string{
		"plain":     text,
		"mark":      "\ufeff" + windows,
		"CR":        strings.ReplaceAll(text, "\n", "\r"),
		"UTF-16":    inUTF16("\ufeff"+windows, binary.LittleEndian),
		"UTF-16 BE": inUTF16("\ufeff"+text, binary.BigEndian),
	}
}

func folderWith(t *testing.T, name, content string) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestSecretFileIsDecodedBeforeSigning(t *testing.T) {
	const raw = "a\x00\xe9\x02\r\x91\xd8\x10\xfa\x83#\x07\xbb\xc1\x19\xee\x80q\x1c\xf3"
	type want struct{ secret, warning string }
	files := map[string]want{
		"#" + clitest.Secret:                    {"#" + clitest.Secret, "line 1 begins with #"},
		"#\n# a b\n\n" + clitest.Secret + " #b": {clitest.Secret + " #b", "line 4 is used as a secret in full"},
		raw:                                     {raw, "is not text"},
		"\xff\xfe\x00\xd8" + raw:                {"\xff\xfe\x00\xd8" + raw, "is not text"}, // a mark, and half a surrogate pair
		"gr\xfcn-" + clitest.Secret:             {"gr\xfcn-" + clitest.Secret, "is not text"},
		"пароль-пароль-2026":                    {"пароль-пароль-2026", ""},
		"$2a$10$" + clitest.Secret:              {"$2a$10$" + clitest.Secret, ""},
		"a${B}" + clitest.Secret:                {"a${B}" + clitest.Secret, ""},
	}
	for text, secret := range map[string]string{
		"# rotated in December, by Zoë\n" + clitest.Secret + "\n": clitest.Secret,
		clitest.Secret: clitest.Secret,
		"# " + strings.Repeat("пароль", 20) + "\n" + clitest.Secret: clitest.Secret,
		"пароль-пароль-2026":                                        "пароль-пароль-2026", // the mark alone decides
		"пароль-пароль-2026\n":                                      "пароль-пароль-2026",
	} {
		for _, content := range asSaved(text) {
			files[content] = want{secret, ""}
		}
	}
	for content, want := range files {
		code, out, stderr := weft.Run(t, nil, "token", "--room", "r", "--auth-jwt-secret-file", clitest.WriteFile(t, content))
		_, err := jwt.Parse(strings.TrimSpace(out), func(*jwt.Token) (any, error) { return []byte(want.secret), nil })
		if code != cli.ExitOK || err != nil || !strings.Contains(stderr, want.warning) || (stderr == "") != (want.warning == "") || strings.Contains(stderr, clitest.Secret) {
			t.Errorf("%q: status %d, %v, %q", content, code, err, stderr)
		}
	}
}

const oneHook = "- url: https://a.example/weft\n  secret: " + clitest.HookSecret + "\n"

var oneKey = "- id: a\n  sha256: " + strings.Repeat("AB", 32) + "\n  scopes: [admin]\n"

func TestEveryFileIsReadHoweverItWasSaved(t *testing.T) {
	for flags, text := range map[string]string{
		"--config":        "---\n# Zoë's\nLog_Level: INFO\npprof: Yes\nallowed-origins:\n  - https://a.example\n  -\n---\n",
		"--api-keys-file": oneKey + "  expires: '2099-01-31'\n-\n",
		"--webhooks-file": "- &a\n  url: https://b.example\n  secret: " + clitest.HookSecret + "\n- <<: *a\n  url: https://c.example\n-\n---\n",
		"--webhook-url https://a.example --webhook-secret-file": "# the new one\n" + clitest.HookSecret + "\n",
		"--redis-url redis://h --gossip-key-file":               "# the new one\nMDEyMzQ1Njc4OWFiY2RlZg==\n",
		"--redis-url-file": "# in production\n\"redis://h:6379\"\n",
	} {
		for _, content := range asSaved(text) {
			succeeds(t, "OK\n", append(strings.Fields("config check --dev "+flags), clitest.WriteFile(t, content))...)
		}
	}
}

func TestFileErrorsNameTheirPosition(t *testing.T) {
	for _, c := range []struct {
		flag, text, want string
		code             int
	}{
		{"config", "auth-jwt-secret: ${WEFT_AUTH_JWT_SECRET}", "set the variable WEFT_AUTH_JWT_SECRET to the value itself, or name a file that holds it with auth-jwt-secret-file", cli.ExitSetting},
		{"config", "redis-url: redis://:$(PASSWORD)@h", "redis-url: the value has a placeholder", cli.ExitSetting},
		{"config", "auth-jwt-secret: !secret " + clitest.Secret, "line 1: a value begins with !", cli.ExitSetting},
		{"config", "pprof: true\nauth-jwt-secret:" + clitest.Secret + ": x", `line 2: unknown setting "auth-jwt-secret:…"`, cli.ExitSetting},
		{"config", "pprof: true\ndata-dir: \"C:\\data\"\nstore: file", `line 2, at data-dir: a value with a \ needs single quotes`, cli.ExitSetting},
		{"config", "allowed-origins:\n  -\n", "line 1: allowed-origins must have a plain value", cli.ExitSetting},
		{"config", "admin-known-hosts: a.example b.example", "separate items with commas", cli.ExitOK},
		{"config", "rules: {}", "rules: the rules are empty or have no effect", cli.ExitOK},
		{"config", "listen: a: b", "line 1, at listen: mapping values", cli.ExitSetting},
		{"config", "pprof: true\n# Caf\xe9 x\n", "line 2, column 6 (byte 17): this is not UTF-8 text", cli.ExitSetting},
		{"config", "data-dir: './data '", "data-dir: the value has quotes, spaces or a line end", cli.ExitOK},
		{"auth-jwt-secret-file", "# a b\n{{ .Values.jwtSecret }}", "line 2 has a placeholder", cli.ExitSetting},
		{"auth-jwt-secret-file", "# only a comment, and a long one\n", "only blank lines and comments", cli.ExitSetting},
		{"auth-jwt-secret-file", "# rotated by Zo\xeb in December\n" + clitest.Secret, "line 1, column 16 (byte 15): this is not UTF-8 text", cli.ExitSetting},
		{"auth-jwt-secret-file", inUTF16(clitest.Secret+"\n# rotated in December\n", binary.LittleEndian), "this is not UTF-8 text", cli.ExitSetting},
		{"auth-jwt-secret-file", inUTF16("\ufeff# rotated in December\n", binary.LittleEndian) + clitest.Secret + "\xe9\xd8\xe9\xd8", "this is not UTF-8 text", cli.ExitSetting},
		{"config", inUTF16("pprof: true\n", binary.LittleEndian), "line 1, column 2 (byte 1): this is not UTF-8 text", cli.ExitSetting},
		{"webhooks-file", oneHook + "---\n" + oneHook, "the second begins in line 4", cli.ExitSetting},
		{"webhooks-file", oneHook + "  event: [room.*]\n", `line 3: endpoint 1: unknown field "event"`, cli.ExitSetting},
		{"webhooks-file", oneHook + "  events: [room.*\n  rooms: [a]\n", "line 3, at events", cli.ExitSetting},
		{"webhooks-file", oneHook + "  rooms: a\n", "line 3: endpoint 1: rooms is not a list", cli.ExitSetting},
		{"webhooks-file", oneHook + "- url: https://b.example\n  secret: ${S}\n", "line 4: endpoint 2: secret has a placeholder", cli.ExitSetting},
		{"webhooks-file", oneHook + "  rooms: []\n", "line 3: rooms is empty, which means all rooms", cli.ExitOK},
		{"api-keys-file", oneKey + "  rooms: []\n", "line 4: rooms is empty, which means no room", cli.ExitOK},
		{"api-keys-file", oneKey + "\trooms: [a]\n", "line 4, at rooms: indent with spaces", cli.ExitSetting},
	} {
		code, _, stderr := weft.Run(t, nil, "config", "check", "--dev", "--"+c.flag, clitest.WriteFile(t, c.text))
		if code != c.code || !strings.Contains(stderr, c.want) || strings.Contains(stderr, clitest.Secret) || strings.Contains(stderr, clitest.HookSecret) {
			t.Errorf("%s %q: status %d, %s", c.flag, c.text, code, stderr)
		}
	}
}

const board = `{
  "timestamp": 2,
  "state": {"n1/Note": {"_exists": true, "text": "Café 😀 \ud83d"}},
  "timestamps": {"n1/Note": {"_exists": 1, "text": 2}}
}
`

func TestRoomFilesAreReadHoweverTheyWereSaved(t *testing.T) {
	want := documents(t, folderWith(t, "board.json", board))
	for how, content := range asSaved(board) {
		from := folderWith(t, "board.json", content)
		file := filepath.Join(from, "board.json")
		for _, source := range []string{from, file} {
			to := t.TempDir()
			succeeds(t, "rooms: 1 created\n", "import", source, "--data-dir", to, "--verify")
			if got := documents(t, to); len(got) != 1 || !reflect.DeepEqual(got, want) {
				t.Errorf("%s: %v, want %v", how, got, want)
			}
		}
		succeeds(t, "room board is unchanged, at timestamp 2\n", "restore", "board", "--file", file, "--data-dir", folderWith(t, "board.json", content))
	}
}

func TestImportOfSingleFilesSkipsTheRestOfTheFolder(t *testing.T) {
	s, backup := newSite(t), t.TempDir()
	succeeds(t, "rooms: 1 exported\n", "export", "team/kept", "--dir", backup, "--api-url", filledSite(t).url)
	other := folderWith(t, "Board.JSON", board)
	if err := os.WriteFile(filepath.Join(other, "package.json"), []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	succeeds(t, "created   Board\ncreated   team/kept\nnothing was changed; expected result: 2 created\n", "import", "--dry-run",
		filepath.Join(backup, "team%2Fkept.json"), filepath.Join(other, "Board.JSON"), "--api-url", strings.TrimPrefix(s.url, "http://"))
	contains(t, fails(t, "import", clitest.WriteFile(t, board), "--api-url", s.url), "ID.json")
}

func TestInvalidRoomFileErrorsNameTheirPosition(t *testing.T) {
	for content, want := range map[string]string{
		strings.Replace(board, "é", "\xe9", 1):          "line 3, column 54 (byte 73): this is not UTF-8 text",
		strings.Replace(board, "true", "True", 1):       `line 3, column 36 (byte 55): this is not JSON, at "/state/n1~1Note/_exists"`,
		"\ufeff" + strings.Replace(board, "2,", "2", 1): "line 3, column 3 (byte 24): this is not JSON",
		strings.Replace(board, "state", "State", 1):     `there is no member "state"`,
		`{"timestamp":2,"documentPatches":[]}`:          `there is no member "state"`,
		`{"timestamp":2}`:                               `there is no member "state"`,
	} {
		from, to := folderWith(t, "board.json", content), t.TempDir()
		contains(t, fails(t, "import", from, "--data-dir", to), "board.json", want)
		contains(t, fails(t, "restore", "r", "--file", filepath.Join(from, "board.json"), "--data-dir", to), "board.json", want)
		if got := documents(t, to); len(got) > 0 {
			t.Errorf("%q became %v", content, got)
		}
	}
}

func TestPatchIsReadHoweverItWasSaved(t *testing.T) {
	for how, content := range asSaved("[\n{\"a/B\":{\"_exists\":true,\"x\":\"é\"}}]\n") {
		s := newSite(t)
		if _, err := s.Create(t.Context(), "r", nil); err != nil {
			t.Fatal(err)
		}
		asks(t, s.url, cli.ExitOK, "patch", "r", "--file", clitest.WriteFile(t, content))
		doc, err := s.Document(t.Context(), "r")
		if err != nil {
			t.Fatal(err)
		}
		if text, _ := doc.MarshalJSON(); !strings.Contains(string(text), `"x":"é"`) {
			t.Errorf("%s: %s", how, text)
		}
	}
}
