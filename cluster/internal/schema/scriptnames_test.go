package schema

import (
	"io/fs"
	"regexp"
	"testing"
)

func TestScriptsNameTheirKeysAndArgumentsFirst(t *testing.T) {
	firstLines := regexp.MustCompile(`^(--.*\n|do\n| *local .*\n)*`)
	byNumber := regexp.MustCompile(`(KEYS|ARGV)\[\d|unpack\((KEYS|ARGV), \d`)
	err := fs.WalkDir(scriptFiles, ".", func(path string, file fs.DirEntry, err error) error {
		if err != nil || file.IsDir() {
			return err
		}
		text, err := scriptFiles.ReadFile(path)
		if found := byNumber.Find(firstLines.ReplaceAll(text, nil)); found != nil {
			t.Errorf("%s has %s after its first lines", path, found)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
