package clitest

import (
	"strings"
	"testing"

	dto "github.com/prometheus/client_model/go"

	"github.com/kubectl-etcd/kubectl-etcd/test/promises"
)

// Promised compares lines with a list of test/promises.
func Promised(t *testing.T, list string, lines []string) {
	t.Helper()
	promises.Keep(t, inModule(t, "test/promises/testdata/"+list), lines, *Update)
}

// MetricLines lists the name and the type of each metric, and its labels.
func MetricLines(families []*dto.MetricFamily) (lines []string) {
	for _, family := range families {
		lines = append(lines, family.GetName()+" "+strings.ToLower(family.GetType().String()))
		for _, metric := range family.GetMetric() {
			for _, label := range metric.GetLabel() {
				lines = append(lines, family.GetName()+" label "+label.GetName())
			}
		}
	}
	return lines
}
