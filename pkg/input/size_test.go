package input

import "testing"

func TestParseBytes(t *testing.T) {
	for text, want := range map[string]int64{
		"0": 0, "4096": 4096, "1KiB": 1024, "20MB": 20e6, "1.5GiB": 3 << 29, "2 GB": 2e9, "1T": 1e12, "2gb": 2e9, "2gi": 2 << 30, "500kB": 5e5,
		"8G": 8e9, "8GB": 8e9, "8Gi": 8 << 30, "1e3": 1000, "1.073741824e+09": 1 << 30, "7B": 7, `"1Ki"`: 1024,
	} {
		if got, err := ParseBytes(text); err != nil || got != want {
			t.Errorf("%q is %d, %v, want %d", text, got, err, want)
		}
	}
	for _, bad := range []string{"", "x", "1X", "-1", "1 2", "GiB", "1iB", "NaN", "1,5G", "1\n2", "1e30", "1e19", "Inf"} {
		if got, err := ParseBytes(bad); err == nil {
			t.Errorf("%q is taken for %d", bad, got)
		}
	}
}

func TestParseSpeed(t *testing.T) {
	if got, err := ParseSpeed("20MB/s"); got != 20e6 || err != nil {
		t.Errorf("got %d, %v", got, err)
	}
}

func TestParseShare(t *testing.T) {
	for text, want := range map[string]float64{"90%": 0.9, "0.9": 0.9, "100%": 1, "1": 1} {
		if got, err := ParseShare(text); got != want || err != nil {
			t.Errorf("%s: %v %v", text, got, err)
		}
	}
	for _, text := range []string{"", "%", "0", "90", "101%", "-1%", "NaN", "x"} {
		if _, err := ParseShare(text); err == nil {
			t.Errorf("%q was taken", text)
		}
	}
}
