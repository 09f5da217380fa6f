package commands

import (
	"errors"
	"fmt"
	"os"

	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/internal/usertext"
)

// maxInput is the size limit for a file sent to a server.
const maxInput = 2 << 30

// readInput reads a JSON file, or standard input if name is "-". Its errors name the file.
func readInput(name string) (text []byte, err error) {
	switch name {
	case "":
		return nil, settings.Wrong("file", "is required: --file FILE, or --file - for standard input")
	case "-":
		text, err = settings.ReadAll(os.Stdin, maxInput)
	default:
		text, err = settings.ReadBytes(name, maxInput)
	}
	if err != nil {
		return nil, fmt.Errorf("%s %w", inputName(name), err)
	}
	if text, err = usertext.DecodeJSON(text); err != nil {
		return nil, fmt.Errorf("%s: %w", inputName(name), withField(err))
	}
	return text, nil
}

func inputName(name string) string {
	if name == "-" {
		return "standard input"
	}
	return "the file " + printable(name)
}

// withField adds the faulty field to an error about a JSON file. Names of fields are document
// content, so this is for the person who gave the file, and not for a log.
func withField(err error) error {
	if at, ok := errors.AsType[*usertext.Error](err); ok && at.Field != "" {
		return fmt.Errorf("%w, at %q", err, settings.Truncate(at.Field, 200))
	}
	return err
}
