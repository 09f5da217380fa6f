package settings

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/weftsync/weft/internal/text/shorttext"
)

// ErrHelp is what [Table.Read] returns when the arguments ask for help.
var ErrHelp = pflag.ErrHelp

// Sources is where the values of settings come from.
type Sources struct {
	Command string            // the command being run, such as "weft serve"
	Args    []string          // after the command's name
	Env     map[string]string // environment variables
	// InFile lists the settings allowed in the YAML file named by --config. If nil, there is no
	// --config flag.
	InFile Table
	// Locate, if not nil, receives the server's addresses once all settings are read. It needs InFile.
	Locate func(Addresses)
}

// Environment converts the result of [os.Environ] to a map.
func Environment(pairs []string) map[string]string {
	env := map[string]string{}
	for _, pair := range pairs {
		if name, value, ok := strings.Cut(pair, "="); ok {
			env[name] = value
		}
	}
	return env
}

// Read fills in every setting of the table from, in order of precedence, its flag, its environment
// variable, the config file and its default. It returns the non-flag arguments and all problems,
// each wrapping [ErrInvalid].
func (t Table) Read(from Sources) (rest []string, problems []error) {
	t = t.WithConfig(from.InFile != nil)
	t.reset()
	flags, times := t.Flags(), map[string]int{}
	count := func(f *pflag.Flag, value string) error {
		times[f.Name]++
		return flags.Set(f.Name, value)
	}
	if err := flags.ParseAll(t.withTwoDashes(from.Args), count); errors.Is(err, pflag.ErrHelp) {
		return nil, []error{ErrHelp}
	} else if err != nil {
		return nil, []error{unreadError{t.flagError(from.Command, err)}}
	}
	var file map[string]fileValue
	for _, s := range t.All() { // --config comes first
		text, source, ok := s.lookUp(flags, from.Env, file)
		if !ok {
			continue
		}
		if err := s.setValue(text, source); err != nil {
			problems = append(problems, err)
		}
		if s.FlagOnly && !s.Kind.repeats && !s.Kind.isSwitch && times[s.Name] > 1 { // a repeated setting is a usual way to override it
			s.warnings = append(s.warnings, "the flag is repeated, and only its last value counts")
		}
		if s.Name == configName && text != "" {
			var fileErrs []error
			file, fileErrs = readFile(text, from.InFile)
			for _, err := range fileErrs {
				problems = append(problems, unreadError{s.refuse(err)})
			}
		}
	}
	if from.Locate != nil {
		addresses, invalid := findAddresses(from.Env, t.find(configName), file)
		problems = append(problems, invalid...)
		from.Locate(addresses)
	}
	return flags.Args(), append(problems, t.checkFileVariants()...)
}

// reset gives every setting its default.
func (t Table) reset() {
	for _, s := range t.All() {
		s.text, s.from, s.warnings = s.Default, "", nil
		if err := s.Kind.set(s.Default); err != nil {
			panic(fmt.Sprintf("the default of %s %v", s.Name, err))
		}
	}
}

// WithConfig returns the table with --config in front, if the command reads a file of settings.
func (t Table) WithConfig(inFile bool) Table {
	if !inFile {
		return t
	}
	return append(Table{{Settings: []*Setting{configSetting()}}}, t...)
}

// unreadError is an error that prevented some settings from being read.
type unreadError struct{ error }

func (e unreadError) Unwrap() error { return e.error }

func isUnread(err error) bool { return errors.As(err, new(unreadError)) }

// checkFileVariants reports settings given both directly and through their -file variant, which is ambiguous.
func (t Table) checkFileVariants() (problems []error) {
	for _, s := range t.All() {
		if file := t.find(s.Name + "-file"); file != nil && s.text != "" && file.text != "" {
			problems = append(problems, s.Invalid("cannot be set together with %s", file.Name))
		}
	}
	return problems
}

// lookUp checks the sources in order of precedence.
func (s *Setting) lookUp(flags *pflag.FlagSet, env map[string]string, file map[string]fileValue) (text, source string, ok bool) {
	if f := flags.Lookup(s.Name); f.Changed && s.Kind.repeats {
		list, _ := json.Marshal(f.Value.(pflag.SliceValue).GetSlice()) // strings cannot fail
		return string(list), "--" + s.Name, true
	} else if f.Changed {
		return f.Value.String(), "--" + s.Name, true
	}
	if s.FlagOnly {
		return "", "", false
	}
	// An empty variable is how compose files and charts write "not set".
	if text, ok := env[s.Env()]; ok && (text != "" || s.CanEmpty) {
		return text, s.Env(), true
	}
	v, ok := file[s.Name]
	return v.text, v.from, ok
}

// Flags defines every flag as a string. The settings parse the text, so all sources share the same
// error messages.
func (t Table) Flags() *pflag.FlagSet {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.Usage = func() {}
	for _, s := range t.All() {
		if s.Kind.repeats {
			flags.StringArray(s.Name, nil, s.Usage)
			continue
		}
		flags.String(s.Name, "", s.Usage)
		if s.Kind.isSwitch {
			flags.Lookup(s.Name).NoOptDefVal = "true"
		}
	}
	return flags
}

// withTwoDashes rewrites flags such as -dev, which Go programs commonly accept, to --dev.
func (t Table) withTwoDashes(args []string) []string {
	args = slices.Clone(args)
	for i := 0; i < len(args) && args[i] != "--"; i++ {
		flag, ok := strings.CutPrefix(args[i], "-")
		if !ok {
			continue
		}
		flag = strings.TrimPrefix(flag, "-")
		name, _, hasValue := strings.Cut(flag, "=")
		if s := t.find(name); s != nil {
			args[i] = "--" + flag
			if !hasValue && !s.Kind.isSwitch {
				i++ // its value may begin with a dash
			}
		}
	}
	return args
}

// flagError names the flag, never a value: that may be a secret.
func (t Table) flagError(command string, err error) error {
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		name := unknown.GetSpecifiedName()
		if short := unknown.GetSpecifiedShortnames(); short != "" {
			return UsageError("there is no flag -%s (flags begin with two dashes): see %s --help", string([]rune(short)[0]), command)
		}
		names := []string{"--help"}
		for _, s := range t.All() {
			names = append(names, "--"+s.Name)
		}
		return UsageError("there is no flag --%s%s: see %s --help", shorttext.Truncate(name, maxShown), shorttext.Suggest("--", name, names), command)
	}
	if bare, ok := errors.AsType[*pflag.ValueRequiredError](err); ok {
		return UsageError("--%s needs a value", bare.GetSpecifiedName())
	}
	return UsageError("flags must be written as --name or --name=value: see %s --help", command)
}

// Unknown is an unrecognized environment variable with Weft's prefix.
type Unknown struct {
	Name       string
	Suggestion string // ", did you mean WEFT_…?", or nothing
}

// commandVariables lists variables used only by the commands that call a server.
var commandVariables = []string{"WEFT_API_URL", "WEFT_API_KEY"}

// UnknownVariables lists the unrecognized variables in env, sorted by name.
func (t Table) UnknownVariables(env map[string]string) []Unknown {
	known := append([]string{envName(configName)}, commandVariables...)
	for _, s := range t.All() {
		if !s.FlagOnly {
			known = append(known, s.Env())
		}
	}
	var list []Unknown
	for name, value := range env {
		if strings.HasPrefix(name, envPrefix) && !isInjectedVariable(name, value) && !slices.Contains(known, name) {
			list = append(list, Unknown{name, shorttext.Suggest(envPrefix, name, known)})
		}
	}
	slices.SortFunc(list, func(a, b Unknown) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// isInjectedVariable reports whether a variable is one that Kubernetes or Docker links inject into every
// container for a service named weft or weft-….
func isInjectedVariable(name, value string) bool {
	return linkName.MatchString(name) || strings.HasSuffix(name, "_PORT") && linkValue.MatchString(value)
}

var (
	linkName  = regexp.MustCompile(`_(SERVICE_HOST|SERVICE_PORT(_.*)?|PORT_\d+_(TCP|UDP)(_.*)?)$`)
	linkValue = regexp.MustCompile(`^(tcp|udp)://`)
)
