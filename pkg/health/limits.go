package health

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

// unit is the unit of a limit.
type unit string

// The units. Examples are "10ms", "100MiB", "75%" and "1000".
const (
	Duration unit = "duration"
	Bytes    unit = "bytes"
	Share    unit = "share"
	Count    unit = "count"
)

// Limit is a number above or below which a check reports a problem.
type Limit struct {
	Name   string  // for example "fsync-p99"
	Value  float64 // seconds, bytes, a share of 1, or a count
	Unit   unit
	Check  string // ID of the check that uses it
	Level  Level  // of the problem
	Source string // where the number comes from; "ours" if upstream has none
}

// Limits has the values of all limits by name.
type Limits map[string]float64

// DefaultLimits returns the values in limitTable.
func DefaultLimits() Limits {
	limits := Limits{}
	for _, l := range limitTable() {
		limits[l.Name] = l.Value
	}
	return limits
}

// at returns the value of a limit.
func (l Limits) at(name string) float64 {
	value, ok := l[name]
	if !ok {
		panic(fmt.Sprintf("health: internal error: no limit %q", name))
	}
	return value
}

// seconds returns the value of a limit as a duration.
func (l Limits) seconds(name string) time.Duration {
	return time.Duration(l.at(name) * float64(time.Second))
}

// With returns a copy of l with one limit changed. setting is like "fsync-p99=20ms".
func (l Limits) With(setting string) (Limits, error) {
	name, text, ok := strings.Cut(setting, "=")
	if !ok {
		return nil, fmt.Errorf("%q is not NAME=VALUE", setting)
	}
	table := limitTable()
	i := slices.IndexFunc(table, func(limit Limit) bool { return limit.Name == name })
	if i < 0 {
		return nil, fmt.Errorf("there is no limit named %q; there are %s", name, strings.Join(slices.Sorted(maps.Keys(l)), ", "))
	}
	value, err := table[i].Unit.parse(text)
	if err != nil {
		return nil, fmt.Errorf("limit %s: %w", name, err)
	}
	changed := maps.Clone(l)
	changed[name] = value
	return changed, nil
}

func (u unit) parse(text string) (float64, error) {
	var value float64
	var err error
	switch u {
	case Duration:
		var d time.Duration
		d, err = input.ParseDuration(text)
		value = d.Seconds()
	case Bytes:
		var size int64
		size, err = input.ParseBytes(text)
		value = float64(size)
	case Share:
		number, isPercent := strings.CutSuffix(text, "%")
		value, err = strconv.ParseFloat(number, 64)
		if isPercent {
			value /= 100
		}
	default:
		value, err = strconv.ParseFloat(text, 64)
	}
	if err != nil || !(value >= 0) { // also refuses NaN
		return 0, fmt.Errorf("%q is no %s", text, u)
	}
	return value, nil
}

// Format formats value in the form that With accepts.
func (u unit) Format(value float64) string {
	switch u {
	case Duration:
		return time.Duration(value * float64(time.Second)).String()
	case Bytes:
		return formatBytes(value)
	case Share:
		return strconv.FormatFloat(value*100, 'f', -1, 64) + "%"
	}
	return strconv.FormatFloat(value, 'f', -1, 64)
}

func formatBytes(value float64) string {
	suffixes := []string{"", "KiB", "MiB", "GiB", "TiB"}
	i := 0
	for value >= 1024 && i < len(suffixes)-1 {
		value /= 1024
		i++
	}
	return strconv.FormatFloat(value, 'f', -1, 64) + suffixes[i]
}

// limitTable returns all limits, in the order of the categories.
func limitTable() []Limit {
	return slices.Concat(shapeLimits(), raftLimits(), spaceLimits(), latencyLimits(), integrityLimits(), wiringLimits())
}
