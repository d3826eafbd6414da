package tune

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"strconv"
	"time"
)

// startLine is the message with which etcd logs its settings at each start (server/v3 embed,
// print), since 3.4 and only with the zap logger.
const startLine = "starting an etcd server"

// maxLogLine limits the length of a log line. The line we look for is 3 KiB.
const maxLogLine = 64 << 10

// ErrNoStart means that the log doesn't contain the line, for example after a rotation or in
// another format.
var ErrNoStart = errors.New("its log has no line \"" + startLine + "\"")

// ParseStarted reads a process's settings from its log in JSON. It returns those that are logged in
// the form of the flags. The log doesn't show whether they come from flags, the environment, a file
// or defaults. Errors are ErrNoStart and read errors.
func ParseStarted(log io.Reader) (Settings, error) {
	lines := bufio.NewScanner(log)
	lines.Buffer(nil, maxLogLine)
	for lines.Scan() {
		if !bytes.Contains(lines.Bytes(), []byte(startLine)) {
			continue
		}
		var line map[string]any
		if err := json.Unmarshal(lines.Bytes(), &line); err == nil && line["msg"] == startLine {
			return startedWith(line), nil
		}
	}
	if err := lines.Err(); err != nil {
		return nil, err
	}
	return nil, ErrNoStart
}

// logged maps the fields that we understand to functions that convert them to a flag's value.
var logged = map[string]func(any) (string, bool){
	"heartbeat-interval":            milliseconds,
	"election-timeout":              milliseconds,
	"snapshot-count":                number,
	"snapshot-catchup-entries":      number,
	"max-wals":                      number,
	"max-snapshots":                 number,
	"quota-backend-bytes":           number,
	"max-request-bytes":             number,
	"pre-vote":                      boolean,
	"initial-election-tick-advance": boolean,
	"force-new-cluster":             boolean,
	"auto-compaction-mode":          word,
}

func startedWith(line map[string]any) Settings {
	settings := Settings{}
	for name, read := range logged {
		if value, ok := read(line[name]); ok {
			settings[name] = Setting{Value: value, From: FromLog}
		}
	}
	return settings
}

// milliseconds converts a duration such as "1.5s".
func milliseconds(value any) (string, bool) {
	text, _ := value.(string)
	d, err := time.ParseDuration(text)
	return strconv.FormatInt(d.Milliseconds(), 10), err == nil
}

func number(value any) (string, bool) {
	n, ok := value.(float64)
	return strconv.FormatInt(int64(n), 10), ok
}

func boolean(value any) (string, bool) {
	is, ok := value.(bool)
	return strconv.FormatBool(is), ok
}

func word(value any) (string, bool) {
	text, ok := value.(string)
	return text, ok && text != ""
}
