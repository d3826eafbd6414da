package source

import (
	"math"
	"strconv"
	"strings"
	"time"
)

// meaning says how much a time depends on this machine's clock.
type meaning int

const (
	age     meaning = iota // counts back from now, by the cluster's clock if the running etcd is read
	undated                // this machine's clock gives the day
	dated                  // the same time on every machine
)

// form is a way to write a time.
type form struct {
	description string // for users, with examples
	meaning     meaning
	// parse returns the zero time if text does not have this form, and a *MomentError if it does but can't be used.
	parse func(text string, now time.Time) (time.Time, error)
}

// forms are tried in this order. Every flag that takes a moment accepts them all.
var forms = []form{
	{"an age (15m, 1h, 2d)", age, parseAge},
	{"a time of day (14:03)", undated, parseTimeOfDay},
	{"a date and time with its offset (2026-07-25T14:30:00Z)", dated, parseTimestamp},
}

// Forms describes what [ParseMoment] accepts, as a part of a sentence.
func Forms() string {
	var text strings.Builder
	for _, f := range forms {
		text.WriteString(f.description + ", ")
	}
	return text.String() + "or a revision"
}

// parseAge reads 1h30m or 2d. A minus sign changes nothing.
func parseAge(text string, now time.Time) (time.Time, error) {
	text = strings.TrimPrefix(text, "-")
	ago, err := time.ParseDuration(text)
	if number, ok := strings.CutSuffix(text, "d"); ok {
		var days float64
		if days, err = strconv.ParseFloat(number, 64); math.Abs(days*24*float64(time.Hour)) < math.MaxInt64 {
			ago = time.Duration(days * 24 * float64(time.Hour))
		}
	}
	if err != nil || ago <= 0 {
		return time.Time{}, nil
	}
	return now.Add(-ago), nil
}

// parseTimeOfDay reads a time of the last 24 hours, in the time zone of now.
func parseTimeOfDay(text string, now time.Time) (time.Time, error) {
	t := parseLayouts(text, "15:04", time.TimeOnly)
	if t.IsZero() {
		return t, nil
	}
	today := time.Date(now.Year(), now.Month(), now.Day(), t.Hour(), t.Minute(), t.Second(), 0, now.Location())
	if today.After(now) && !repeated(today) {
		today = time.Date(now.Year(), now.Month(), now.Day()-1, t.Hour(), t.Minute(), t.Second(), 0, now.Location())
	}
	if repeated(today) || today.Hour() != t.Hour() {
		return time.Time{}, &MomentError{Text: text, SummerTime: today}
	}
	return today, nil
}

// repeated reports whether the local clock shows the same time an hour earlier or later.
func repeated(t time.Time) bool {
	return t.Add(-time.Hour).Hour() == t.Hour() || t.Add(time.Hour).Hour() == t.Hour()
}

func parseTimestamp(text string, _ time.Time) (time.Time, error) {
	return parseLayouts(text, time.RFC3339Nano, "2006-01-02T15:04Z07:00", "2006-01-02 15:04:05Z07:00", "2006-01-02 15:04Z07:00"), nil
}

// parseLayouts returns the zero time if text has none of the layouts.
func parseLayouts(text string, layouts ...string) time.Time {
	for _, layout := range layouts {
		if t, err := time.Parse(layout, text); err == nil {
			return t
		}
	}
	return time.Time{}
}

// stamp returns a time for a message.
func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }
