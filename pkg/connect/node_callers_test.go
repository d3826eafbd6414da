package connect

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
)

func TestCallers(t *testing.T) {
	word := func(a, b, c, d byte) string {
		return fmt.Sprintf("%08X", binary.NativeEndian.Uint32([]byte{a, b, c, d}))
	}
	own, zero := word(10, 0, 0, 1), word(0, 0, 0, 0)
	table := strings.Join([]string{
		"sl local_address rem_address st",
		"0: " + own + ":094C " + zero + ":0000 0A",
		"1: " + own + ":094C " + word(10, 0, 0, 2) + ":C000 01",
		"2: " + own + ":094C " + word(10, 0, 0, 2) + ":C001 06",
		"3: " + own + ":094B " + word(10, 0, 0, 9) + ":C000 01",
		"4: " + own + ":094C " + word(0xfd, 0, 0, 0) + zero + zero + word(0, 0, 0, 3) + ":C000 01",
	}, "\n")
	if got := fmt.Sprint(callersIn(strings.NewReader(table), 2380)); got != "[10.0.0.2 fd00::3]" {
		t.Errorf("callers: %s", got)
	}
}
