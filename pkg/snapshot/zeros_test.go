package snapshot

import (
	"bytes"
	"testing"
)

func TestOnlyZerosThatFitTheDiskAreALostBlock(t *testing.T) {
	const offset, size = 100, 5 * diskBlock
	block := func(n int) int { return n*diskBlock - offset }
	for name, test := range map[string]struct {
		begins   string
		from, to int
		lost     bool
	}{
		"one block":                   {"k8s", block(1), block(2), true},
		"two, next to its own zeros":  {"k8s", block(1) - 2, block(3) + 1, true},
		"the end of an object":        {"k8s", block(5), size, true},
		"a bitmap of service IPs":     {"k8s", 60, size - 900, false},
		"zeros that begin at a block": {"k8s", block(1), block(2) + 512, false},
		"zeros that end at a block":   {"k8s", block(1) - 512, block(3), false},
		"the end of another value":    {"raw", block(5), size, false},
		"only zeros":                  {"", 0, size, false},
	} {
		record := bytes.Repeat([]byte("x"), size)
		copy(record, test.begins)
		clear(record[test.from:test.to])
		if got := hasLostBlock(record, offset, record); got != test.lost {
			t.Errorf("%s: %t", name, got)
		}
	}
}
