//go:build linux

package lab

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// journal has a file for each unit, with the lines of journalctl --output=short-unix.
const journal = "/var/log/journal"

// journalctlScript prints a unit's last lines, as with --output=short-unix if that is asked for, and else as with --output=cat.
// Of --since it knows only @SECONDS. The kernel has logged nothing.
const journalctlScript = `#!/bin/sh
unit= lines=+1 since=0 output=cat last=
for arg; do
	case $last/$arg in
	-u/* | */--unit=*) unit=${arg#--unit=} ;;
	-n/* | */--lines=*) lines=${arg#--lines=} ;;
	*/--since=@*) since=${arg#--since=@} ;;
	*/--output=*) output=${arg#--output=} ;;
	*/--dmesg) exit ;;
	esac
	last=$arg
done
awk -v since="$since" -v output="$output" '$1 >= since { print output == "short-unix" ? $0 : substr($0, length($1 $2 $3) + 4) }' \
	"` + journal + `/${unit%.service}" 2>/dev/null | tail -n "$lines"
`

// journalPrefix returns what the journal puts before the lines of a unit's process.
func journalPrefix(unit string, pid int) func(time.Time) string {
	host, _ := os.Hostname() // boot has set it
	return func(now time.Time) string {
		return fmt.Sprintf("%d.%06d %s %s[%d]:", now.Unix(), now.Nanosecond()/1000, host, unit, pid)
	}
}

func openJournal(unit string) (*os.File, error) {
	if err := os.MkdirAll(journal, 0o755); err != nil {
		return nil, err
	}
	return os.OpenFile(filepath.Join(journal, unit), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
}

// addToJournal adds a line of this process.
func addToJournal(unit, line string) error {
	log, err := openJournal(unit)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(log, journalPrefix(unit, os.Getpid())(time.Now()), line)
	return errors.Join(err, log.Close())
}

// klogLine returns a line as Kubernetes' programs log it. severity is 'W' or 'E', and source is such as "run.go:72".
func klogLine(severity rune, source, text string) string {
	return fmt.Sprintf("%c%s %7d %s] %s", severity, time.Now().Format("0102 15:04:05.000000"), os.Getpid(), source, text)
}

// logError writes an error of the API server.
func logError(source, message string, err error) {
	_, _ = fmt.Fprintln(os.Stderr, klogLine('E', source, fmt.Sprintf("%q err=%q", message, err)))
}

// grpcWarnings passes gRPC's warnings on, as a real API server does. Only they say why a connection to etcd fails.
type grpcWarnings struct{}

func (grpcWarnings) Write(line []byte) (int, error) {
	if _, text, found := bytes.Cut(line, []byte("WARNING: ")); found {
		_, _ = fmt.Fprintln(os.Stderr, klogLine('W', "logging.go:55", string(bytes.TrimSpace(text))))
	}
	return len(line), nil
}
