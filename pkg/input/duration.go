package input

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var durationPart = regexp.MustCompile(`^(\d+\.?\d*|\.\d+)\s*(\pL+)(?:, | and )?\s*`)

// unitOf returns the length of a unit, or 0. Months and years have no fixed length, and a capital M may mean months.
func unitOf(name string) time.Duration {
	if name == "M" {
		return 0
	}
	switch strings.ToLower(name) {
	case "ms":
		return time.Millisecond
	case "s", "sec", "secs", "second", "seconds":
		return time.Second
	case "m", "min", "mins", "minute", "minutes":
		return time.Minute
	case "h", "hr", "hrs", "hour", "hours":
		return time.Hour
	case "d", "day", "days":
		return 24 * time.Hour
	case "w", "week", "weeks":
		return 7 * 24 * time.Hour
	}
	return 0
}

// ParseDuration reads what [time.ParseDuration] reads, and also days, weeks and words: "1d12h", "2w", "90 minutes".
func ParseDuration(text string) (time.Duration, error) {
	rest := string(Unquote([]byte(text)))
	if d, err := time.ParseDuration(rest); err == nil {
		return d, nil
	}
	rest, negative := strings.CutPrefix(strings.TrimPrefix(rest, "+"), "-")
	total := 0.0
	for {
		part := durationPart.FindStringSubmatch(rest)
		if part == nil || unitOf(part[2]) == 0 {
			return 0, fmt.Errorf("%q is not a duration such as 90s, 15m, 2h or 14d", text)
		}
		number, _ := strconv.ParseFloat(part[1], 64) // a number that is too large becomes infinity
		total += number * float64(unitOf(part[2]))
		if rest = rest[len(part[0]):]; rest == "" {
			break
		}
	}
	if total >= math.MaxInt64 {
		return 0, fmt.Errorf("%q is longer than 292 years", text)
	}
	if negative {
		total = -total
	}
	return time.Duration(total), nil
}
