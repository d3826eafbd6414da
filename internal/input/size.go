// Package input reads what people type.
package input

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// ParseShare reads "90%" or "0.9".
func ParseShare(text string) (float64, error) {
	number, percent := strings.CutSuffix(text, "%")
	share, err := strconv.ParseFloat(number, 64)
	if percent {
		share /= 100
	}
	if err != nil || !(share > 0 && share <= 1) {
		return 0, fmt.Errorf("%q is not a share such as 90%%", text)
	}
	return share, nil
}

// ParseBytes reads "1GiB", "500MB", "4096".
func ParseBytes(text string) (int64, error) {
	number := strings.TrimRight(strings.TrimSuffix(strings.TrimSpace(text), "B"), "KMGTikmgt")
	unit := strings.TrimSpace(strings.TrimPrefix(strings.TrimSpace(text), number))
	factor, ok := map[string]float64{
		"": 1, "B": 1, "K": 1e3, "KB": 1e3, "M": 1e6, "MB": 1e6, "G": 1e9, "GB": 1e9, "T": 1e12, "TB": 1e12,
		"Ki": 1 << 10, "KiB": 1 << 10, "Mi": 1 << 20, "MiB": 1 << 20, "Gi": 1 << 30, "GiB": 1 << 30, "Ti": 1 << 40, "TiB": 1 << 40,
	}[unit]
	value, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if err != nil || !ok || !(value >= 0 && value*factor < math.MaxInt64) {
		return 0, fmt.Errorf("%q is not a size such as 1GiB", text)
	}
	return int64(value * factor), nil
}
