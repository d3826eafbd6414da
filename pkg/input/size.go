package input

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
)

// ParseShare reads "90%" or "0.9".
func ParseShare(text string) (float64, error) {
	number, percent := strings.CutSuffix(strings.TrimSpace(text), "%")
	share, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if percent {
		share /= 100
	}
	if err != nil || !(share > 0 && share <= 1) {
		return 0, fmt.Errorf("%q is not a share such as 90%%", text)
	}
	return share, nil
}

var sizeForm = regexp.MustCompile(`^(.*?)\s*(?:([kmgt])(i?))?b?$`)

// ParseBytes reads "1GiB", "500MB", "2gi" or "4096". Case doesn't matter. A unit with i counts in powers of 1024.
func ParseBytes(text string) (int64, error) {
	if parts := sizeForm.FindStringSubmatch(strings.ToLower(string(Unquote([]byte(text))))); parts != nil {
		value, err := strconv.ParseFloat(parts[1], 64)
		base := 1000.0
		if parts[3] != "" {
			base = 1024
		}
		if parts[2] != "" {
			value *= math.Pow(base, float64(1+strings.Index("kmgt", parts[2])))
		}
		if err == nil && value >= 0 && value < math.MaxInt64 {
			return int64(value), nil
		}
	}
	return 0, fmt.Errorf("%q is not a size such as 1GiB", text)
}

// ParseSpeed is [ParseBytes] for bytes in a second, which may end with "/s".
func ParseSpeed(text string) (int64, error) { return ParseBytes(strings.TrimSuffix(text, "/s")) }
