package etcd

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"slices"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
)

// Metrics are metrics in Prometheus' format, read at one time.
type Metrics struct {
	At       time.Time // on our clock
	date     time.Time // on the server's clock; zero if it is unknown
	families map[string]*dto.MetricFamily
}

// Since returns how long ago something had happened when the metrics were read. then is a time on the
// server's clock, for example from a metric. The result has a precision of a second. If the server's
// clock is unknown, Since uses ours.
func (m *Metrics) Since(then time.Time) time.Duration {
	if m.date.IsZero() {
		return m.At.Sub(then)
	}
	return m.date.Sub(then)
}

// ReadMetrics parses Prometheus' text format.
func ReadMetrics(page io.Reader, at time.Time) (*Metrics, error) {
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(page)
	if err != nil {
		return nil, fmt.Errorf("parse metrics: %w", err)
	}
	return &Metrics{At: at, families: families}, nil
}

// Page is the inverse of [Page.Metrics], for the metrics whose names are wanted. It leaves out their help texts.
func (m *Metrics) Page(wanted func(name string) bool) (Page, error) {
	var body bytes.Buffer
	for _, name := range slices.Sorted(maps.Keys(m.families)) {
		if !wanted(name) {
			continue
		}
		family := m.families[name]
		if _, err := expfmt.MetricFamilyToText(&body, &dto.MetricFamily{Name: family.Name, Type: family.Type, Metric: family.Metric}); err != nil {
			return Page{}, fmt.Errorf("write metrics: %w", err)
		}
	}
	return Page{Status: http.StatusOK, Date: m.date, Answered: m.At, Body: body.Bytes()}, nil
}

// Value returns the sum of all series of a metric that have the labels, given as name, value, name,
// value. The value of a histogram or summary is its count. ok is false if there are no such series.
func (m *Metrics) Value(name string, labels ...string) (value float64, ok bool) {
	for _, series := range m.series(name, labels) {
		value += number(series)
		ok = true
	}
	return value, ok
}

// By returns the sum of a metric for each value of a label.
func (m *Metrics) By(name, label string) map[string]float64 {
	values := map[string]float64{}
	m.Each(name, func(labels map[string]string, value float64) {
		if of, ok := labels[label]; ok {
			values[of] += value
		}
	})
	return values
}

// Each calls do for every series of a metric.
func (m *Metrics) Each(name string, do func(labels map[string]string, value float64)) {
	for _, series := range m.series(name, nil) {
		labels := map[string]string{}
		for _, pair := range series.GetLabel() {
			labels[pair.GetName()] = pair.GetValue()
		}
		do(labels, number(series))
	}
}

// Sum returns the sum and the count of a histogram over all series that have the labels.
func (m *Metrics) Sum(name string, labels ...string) (sum float64, count uint64) {
	for _, series := range m.series(name, labels) {
		sum += series.GetHistogram().GetSampleSum()
		count += series.GetHistogram().GetSampleCount()
	}
	return sum, count
}

func (m *Metrics) series(name string, labels []string) []*dto.Metric {
	if m == nil || m.families[name] == nil {
		return nil
	}
	var found []*dto.Metric
	for _, series := range m.families[name].GetMetric() {
		if hasLabels(series, labels) {
			found = append(found, series)
		}
	}
	return found
}

func hasLabels(series *dto.Metric, labels []string) bool {
	for i := 0; i+1 < len(labels); i += 2 {
		has := slices.ContainsFunc(series.GetLabel(), func(pair *dto.LabelPair) bool {
			return pair.GetName() == labels[i] && pair.GetValue() == labels[i+1]
		})
		if !has {
			return false
		}
	}
	return true
}

func number(series *dto.Metric) float64 {
	switch {
	case series.Counter != nil:
		return series.Counter.GetValue()
	case series.Gauge != nil:
		return series.Gauge.GetValue()
	case series.Histogram != nil:
		return float64(series.Histogram.GetSampleCount())
	case series.Summary != nil:
		return float64(series.Summary.GetSampleCount())
	}
	return series.Untyped.GetValue()
}

// Quantile is a quantile of a histogram.
type Quantile struct {
	Value float64 // interpolated within its bucket, as in Prometheus; durations are in seconds
	Count uint64  // number of observations
	Least float64 // upper edge of the lowest bucket; smaller values are imprecise
}

// Quantile returns the q-quantile of a histogram over all series that have the labels. It includes only
// observations made after the reading in before, or all of them if before is nil. ok is false if there
// were none.
func (m *Metrics) Quantile(q float64, before *Metrics, name string, labels ...string) (_ Quantile, ok bool) {
	buckets := m.buckets(name, labels)
	subtract(buckets, before.buckets(name, labels))
	if len(buckets) == 0 || buckets[len(buckets)-1].count == 0 {
		return Quantile{}, false
	}
	total := buckets[len(buckets)-1].count
	return Quantile{Value: interpolate(buckets, q*float64(total)), Count: total, Least: buckets[0].edge}, true
}

// subtract subtracts the earlier counts from buckets. If an earlier count is higher, the process has been
// restarted since, and all observations are new. Then it does nothing.
func subtract(buckets, earlier []bucket) {
	then := make([]uint64, len(buckets))
	for i, b := range buckets {
		j := slices.IndexFunc(earlier, func(e bucket) bool { return e.edge == b.edge })
		if j < 0 {
			continue
		}
		if then[i] = earlier[j].count; then[i] > b.count {
			return
		}
	}
	for i := range buckets {
		buckets[i].count -= then[i]
	}
}

// bucket has the number of observations up to edge.
type bucket struct {
	edge  float64
	count uint64
}

// buckets returns the sum of the buckets of all series, sorted by edge. The last edge is infinite.
func (m *Metrics) buckets(name string, labels []string) []bucket {
	counts := map[float64]uint64{}
	for _, series := range m.series(name, labels) {
		for _, b := range series.GetHistogram().GetBucket() {
			if !math.IsInf(b.GetUpperBound(), 1) {
				counts[b.GetUpperBound()] += b.GetCumulativeCount()
			}
		}
		counts[math.Inf(1)] += series.GetHistogram().GetSampleCount()
	}
	list := make([]bucket, 0, len(counts))
	for edge, count := range counts {
		list = append(list, bucket{edge, count})
	}
	slices.SortFunc(list, func(a, b bucket) int { return cmp.Compare(a.edge, b.edge) })
	return list
}

// interpolate returns the value of observation number rank. If it is above the last finite edge, interpolate
// returns that edge.
func interpolate(buckets []bucket, rank float64) float64 {
	lower, below := 0.0, uint64(0)
	for _, b := range buckets {
		if float64(b.count) >= rank && b.count > below {
			if math.IsInf(b.edge, 1) {
				return lower
			}
			return lower + (b.edge-lower)*(rank-float64(below))/float64(b.count-below)
		}
		lower, below = b.edge, b.count
	}
	return lower
}
