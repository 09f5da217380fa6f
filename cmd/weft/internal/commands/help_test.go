package commands

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
	testprogram "github.com/weftsync/weft/internal/testutil/program"
)

func TestSpellings(t *testing.T) {
	for same, spellings := range map[string][]string{
		"version":                             {"--version", "-version", "-v", "-V"},
		"help":                                {"--help", "-help", "-h", "h", "help --help", "help help"},
		"help kick":                           {"kick --help", "kick -h", "kick -help", "kick a b --help", "--help kick", "h kick"},
		"help archive":                        {"archive --help", "archive -h"},
		"help archive copy":                   {"archive copy --help"},
		"config print --dev":                  {"config print -dev", "config print -dev=true"},
		"config print --dev --node-name=-dev": {"config print -node-name -dev -dev", "config print -dev --node-name -dev"},
	} {
		_, want, _ := weft.Run(t, nil, strings.Fields(same)...)
		for _, line := range spellings {
			if code, out, stderr := weft.Run(t, nil, strings.Fields(line)...); code != 0 || out == "" || out != want {
				t.Errorf("weft %s is not weft %s: status %d\n%s%s", line, same, code, out, stderr)
			}
		}
	}
}

func TestWrongCommandLines(t *testing.T) {
	for line, want := range map[string]string{
		"archive":                "weft archive needs one of copy, init, repair, replace, verify, warm",
		"archive inti":           `"archive inti", did you mean archive init?`,
		"config prnt":            `"config prnt", did you mean config print?`,
		"help archive nope":      `no command "archive nope"`,
		"mcp --name Agent":       "run npx @weftsync/weft mcp",
		"help schema":            "run npx @weftsync/weft schema",
		"--api-key=hidden rooms": "the command comes first",
		"completion":             "one of bash, zsh, fish",
		"completion tcsh":        "one of bash, zsh, fish",
		"version -- -json":       "weft version",
	} {
		if code, out, stderr := weft.Run(t, nil, strings.Fields(line)...); code != 2 || out != "" || !strings.Contains(stderr, want) || strings.Contains(stderr, "hidden") {
			t.Errorf("weft %s: status %d, %s%s; want %q", line, code, out, stderr, want)
		}
	}
}

func TestEveryCommandHasATaskAndExamplesThatParse(t *testing.T) {
	_, overview, _ := weft.Run(t, nil, "--help")
	word := regexp.MustCompile(`'[^']*'|\S+`)
	for _, c := range weft(cli.NewProgram(cli.Build{}, nil, nil, nil)) {
		if strings.Count(overview, "\n"+c.Task+":\n") != 1 || len(c.Examples) == 0 {
			t.Errorf("%s: the task %q is not one heading, or it has no examples", c.Name, c.Task)
		}
		_, help, _ := weft.Run(t, nil, append(strings.Fields(c.Name), "--help")...)
		for _, example := range c.Examples {
			contains(t, help, "$ "+example+"\n")
			line, _, _ := strings.Cut(strings.ReplaceAll(example, "weft.yaml", os.DevNull), " > ")
			line, ok := strings.CutPrefix(line, "weft "+c.Name)
			args := word.FindAllString(line, -1)
			for i := range args {
				args[i] = strings.Trim(args[i], "'")
			}
			rest, problems := c.Table.Read(settings.Sources{Args: args, InFile: c.InFile})
			most := len(strings.Fields(c.Args))
			fits := len(rest) <= most && len(rest) >= most-strings.Count(c.Args, "[")
			if !ok || len(problems) > 0 || !fits && !strings.Contains(c.Args, "…") {
				t.Errorf("%s: arguments %q, problems %v", example, rest, problems)
			}
		}
	}
}

func TestCompletions(t *testing.T) {
	const files, noFiles = " :0", " :4"
	for line, want := range map[string]string{
		"ar":                        "archive" + noFiles,
		"archive ":                  "copy init repair replace verify warm" + noFiles,
		"config ":                   "check print reference" + noFiles,
		"help keys ":                "new" + noFiles,
		"--v":                       "--version" + noFiles,
		"completion ":               "bash zsh fish" + noFiles,
		"kick sketch bob --b":       "--ban" + noFiles,
		"serve --dev --conf":        "--config" + noFiles,
		"serve --dev --log-level ":  "debug info warn error" + noFiles,
		"import x --if-exists=":     "skip fail restore" + noFiles,
		"restore sketch --version ": noFiles,
		"room ":                     noFiles,
		"serve --config ":           files,
		"export --dir ":             files,
		"import ":                   files,
	} {
		code, out, stderr := weft.Run(t, nil, strings.Split("__completeNoDesc "+line, " ")...)
		if code != 0 || stderr != "" || !slices.Equal(strings.Fields(out), strings.Fields(want)) {
			t.Errorf("%q: status %d, %q, %s; want %q", line, code, out, stderr, want)
		}
	}
}

// The script works in a bash that lacks the package bash-completion.
func TestCompletionInBash(t *testing.T) {
	testprogram.Need(t, "bash")
	_, script, _ := weft.Run(t, nil, "completion", "bash")
	path := filepath.Join(t.TempDir(), "weft.bash")
	if err := os.WriteFile(path, []byte(script), 0o600); err != nil {
		t.Fatal(err)
	}
	for line, want := range map[string]string{"archive ve": "verify", "keys ": "new", "doctor --format=na": "nagios"} {
		_, answer, _ := weft.Run(t, nil, strings.Split("__complete "+line, " ")...)
		out, err := exec.CommandContext(t.Context(), "bash", "-c", `source "$1"; asked=$2 answer=$3
			weft() { [[ "$*" == "__complete $asked" ]] && printf %s "$answer"; }
			COMP_LINE="weft $asked"; COMP_POINT=${#COMP_LINE}
			__start_weft; echo "${COMPREPLY[*]}"`, "bash", path, line, answer).Output()
		if err != nil || strings.TrimSpace(string(out)) != want {
			t.Errorf("%q: got %q, error %v; want %q", line, out, err, want)
		}
	}
}
