package input

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestLines(t *testing.T) {
	for name, saved := range map[string]string{
		"plain":            "ab\ncd\n",
		"no last line end": "ab\ncd",
		"CRLF":             "ab\r\ncd\r\n",
		"CR":               "ab\rcd\r",
		"joined with BOMs": "\ufeffab\n\ufeffcd\n",
		"UTF-16":           "\xff\xfea\x00b\x00\r\x00\n\x00c\x00d\x00",
		"UTF-16 BE":        "\xfe\xff\x00a\x00b\x00\n\x00c\x00d",
		"blanks":           "\n  ab \t\n\u00a0cd \n \n",
		"quoted lines":     "\"ab\"\n'cd'\n",
		"quoted text":      "\"ab\ncd\"\n",
	} {
		if got := string(Lines([]byte(saved))); got != "ab\ncd\n" {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestTextKeepsIndentation(t *testing.T) {
	if got := string(Text([]byte("\ufeffa:\r\n  b: 'c'\r\n"))); got != "a:\n  b: 'c'\n" {
		t.Errorf("%q", got)
	}
}

func TestReadNamesWhatIsNoText(t *testing.T) {
	path := filepath.Join(t.TempDir(), "key")
	for saved, want := range map[string]error{
		"# caf\xe9 in Latin-1\n":        nil,
		"\xff\xfea\x00\n\x00":           nil,
		"a\x00b\x00\n\x00":              ErrNotText, // UTF-16 without a mark
		"ab\nc\x00d\x00":                ErrNotText, // PowerShell's >> on a file in UTF-8
		"\xff\xfe\x00\x00a\x00\x00\x00": ErrNotText, // UTF-32
	} {
		if err := os.WriteFile(path, []byte(saved), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, read := range []func(string) ([]byte, error){ReadText, ReadLines} {
			if _, err := read(path); !errors.Is(err, want) {
				t.Errorf("%q: %v, want %v", saved, err, want)
			}
		}
	}
}

func TestReadHasALimit(t *testing.T) {
	path := filepath.Join(t.TempDir(), "key")
	for size, want := range map[int64]error{maxFile: nil, maxFile + 1: ErrTooLarge} {
		if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Truncate(path, size)); err != nil {
			t.Fatal(err)
		}
		if _, err := Read(path); !errors.Is(err, want) {
			t.Errorf("%d bytes: %v, want %v", size, err, want)
		}
	}
}
