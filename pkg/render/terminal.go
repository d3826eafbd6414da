// Package render prints results for people and for programs.
//
// [Detect] finds out where the output goes: to a pipe, or to a terminal with a certain width, colors
// and character set. A [Screen] formats sentences and tables for that, and [Format] prints the same
// results as JSON, YAML or with a template. The package doesn't know the types of the results.
//
// # Screens
//
// A view says what its lines are, and never wraps, indents or aligns them. It has a [Screen.Header], rows in a [Table] or
// by [Screen.Fact], a [Screen.Finding] or [Screen.Warning] for what needs a look, one [Screen.Result], and [Screen.Next].
//
//  1. The first line says which cluster. The last lines are the result, and the next step if there is one.
//  2. What went well needs about five lines, and a report or a plan fits 80 by 24. A long list has a [Table.Limit].
//  3. A command to run stands on its own line, and is never broken. Other text breaks between words.
//  4. There is one next step. Two only if they depend on something that the reader knows and we don't.
//  5. People think in times, namespaces and workloads. Revisions, hashes, timelines, IDs and sources belong to -o wide.
//  6. What is as it should be needs no line, and no advice.
//  7. [Progress] is one line that disappears.
//  8. Colors and marks carry meaning, and the text is clear without them.
//
// At a terminal, the reasons for a result move above it if a step follows, and long steps end with their result or error again.
// The evidence of status and health is never cut to fit: the deciding fact may be in any row.
//
// A pipe gets the same lines without marks and wrapping, and with times in RFC 3339.
package render

import (
	"fmt"
	"io"
	"runtime"
	"strconv"
	"strings"

	"golang.org/x/term"
)

// Color says when to use colors.
type Color string

// The values of --color.
const (
	ColorAuto   Color = "auto"
	ColorAlways Color = "always"
	ColorNever  Color = "never"
)

// ParseColor parses the value of --color. An empty text means auto.
func ParseColor(text string) (Color, error) {
	switch c := Color(text); c {
	case ColorAuto, ColorAlways, ColorNever:
		return c, nil
	case "":
		return ColorAuto, nil
	}
	return "", fmt.Errorf("color %q is not one of auto, always, never", text)
}

// Terminal describes where the output goes.
type Terminal struct {
	TTY     bool // false for a pipe or a file
	Width   int  // columns; 0 means unlimited, as on a pipe
	Color   bool // use ANSI colors
	Unicode bool // symbols outside ASCII can be displayed
	Dumb    bool // the terminal can't move the cursor back (TERM=dumb)
	Light   bool // the background is known to be light, and there are 256 colors
}

// Detect describes w, from its file descriptor and the environment.
func Detect(w io.Writer, getenv func(string) string, color Color) Terminal {
	t := Terminal{Unicode: utf8Locale(getenv)}
	if fd, ok := terminal(w); ok {
		t.TTY = true
		t.Width = terminalWidth(fd, getenv)
		t.Unicode = t.Unicode && !plainTerminal(getenv)
		t.Dumb = getenv("TERM") == "dumb"
	}
	t.Color = wantColor(t.TTY, getenv, color)
	t.Light = lightBackground(getenv)
	return t
}

// terminal returns the file descriptor of w, and whether it is a terminal.
func terminal(w io.Writer) (fd int, ok bool) {
	f, ok := w.(interface{ Fd() uintptr })
	if !ok {
		return 0, false
	}
	return int(f.Fd()), term.IsTerminal(int(f.Fd()))
}

// Raw returns a writer for output that doesn't use a Screen, for example -o name. On a terminal, all text
// goes through Clean. A pipe gets it unchanged.
func Raw(w io.Writer) io.Writer {
	if _, ok := terminal(w); ok {
		return cleaner{w}
	}
	return w
}

type cleaner struct{ w io.Writer }

func (c cleaner) Write(p []byte) (int, error) {
	if _, err := io.WriteString(c.w, Clean(string(p))); err != nil {
		return 0, err
	}
	return len(p), nil
}

// lightBackground reads only COLORFGBG, "foreground;background", which rxvt, Konsole and iTerm2 set. We
// don't ask the terminal itself, because it may not answer, or only when the shell's next prompt is
// already there.
func lightBackground(getenv func(string) string) bool {
	fields := strings.Split(getenv("COLORFGBG"), ";")
	background := fields[len(fields)-1]
	many := strings.Contains(getenv("TERM"), "256color") || getenv("COLORTERM") != ""
	return many && (background == "7" || background == "15")
}

// wantColor checks --color first, then NO_COLOR, CLICOLOR_FORCE, CLICOLOR=0 and TERM=dumb, and last
// whether the output is a terminal (https://no-color.org, https://bixense.com/clicolors).
func wantColor(tty bool, getenv func(string) string, color Color) bool {
	switch force := getenv("CLICOLOR_FORCE"); {
	case color == ColorAlways:
		return true
	case color == ColorNever, getenv("NO_COLOR") != "":
		return false
	case force != "" && force != "0":
		return true
	case getenv("CLICOLOR") == "0", getenv("TERM") == "dumb":
		return false
	}
	return tty
}

// utf8Locale reports whether the locale uses UTF-8. As in the C library, the first variable that is set
// decides.
func utf8Locale(getenv func(string) string) bool {
	for _, name := range []string{"LC_ALL", "LC_CTYPE", "LANG"} {
		if value := strings.ToLower(getenv(name)); value != "" {
			return strings.Contains(value, "utf-8") || strings.Contains(value, "utf8")
		}
	}
	return runtime.GOOS == "windows" && getenv("WT_SESSION") != ""
}

// plainTerminal reports whether the terminal may lack our symbols. The Linux console does.
func plainTerminal(getenv func(string) string) bool {
	name := getenv("TERM")
	return name == "linux" || name == "dumb"
}

// terminalWidth returns the terminal's width. If it is unknown, it returns COLUMNS or else 80.
func terminalWidth(fd int, getenv func(string) string) int {
	if width, _, err := term.GetSize(fd); err == nil && width > 0 {
		return width
	}
	if width, err := strconv.Atoi(getenv("COLUMNS")); err == nil && width > 0 {
		return width
	}
	return 80
}
