package input

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"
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

// ParseBytes reads "1GiB", "500MB", "2gi", "4096" or "8e9". Case doesn't matter. A unit with i counts in powers of 1024,
// and the others in powers of 1000.
func ParseBytes(text string) (int64, error) {
	plain := string(Unquote([]byte(text)))
	if number, err := strconv.ParseFloat(plain, 64); err == nil { // Helm writes large numbers with an exponent
		plain = strconv.FormatFloat(number, 'f', -1, 64)
	}
	size, err := humanize.ParseBytes(plain)
	if err != nil || size > math.MaxInt64 || strings.Contains(plain, ",") { // humanize would read 1,5G as 15G
		return 0, fmt.Errorf("%q is not a size such as 1GiB", text)
	}
	return int64(size), nil
}

// ParseSpeed is [ParseBytes] for bytes in a second, which may end with "/s".
func ParseSpeed(text string) (int64, error) { return ParseBytes(strings.TrimSuffix(text, "/s")) }
