package input

import "testing"

func TestParseEndpoint(t *testing.T) {
	for _, test := range []struct {
		text   string
		secure bool
		want   string // empty: refused
	}{
		{"10.0.0.1:2379", false, "http://10.0.0.1:2379"},
		{"10.0.0.1:2379", true, "https://10.0.0.1:2379"},
		{"http://10.0.0.1:2379", true, "http://10.0.0.1:2379"},
		{"https://etcd.example", false, "https://etcd.example:2379"},
		{"[::1]:4001", false, "http://[::1]:4001"},
		{"https://10.0.0.1:2379/", false, "https://10.0.0.1:2379"},
		{"unix:///run/etcd.sock", false, "unix:/run/etcd.sock"},
		{"unixs://localhost:2379", false, "unixs:localhost:2379"},
		{"https://[127.0.0.1]:2379", false, "https://127.0.0.1:2379"},
		{"[127.0.0.1]:2379", true, "https://127.0.0.1:2379"},
		{"unix://", false, ""},
		{":2379", false, "http://localhost:2379"},
		{` "HTTPS://a:1" `, false, "https://a:1"},
		{"https://", false, ""},
		{"", false, ""},
		{"https://u:p@x:1", false, ""},
		{"https://x:1/health", false, ""},
		{"10.0.0.1:port", false, ""},
	} {
		u, err := ParseEndpoint(test.text, test.secure)
		if (err != nil) != (test.want == "") || err == nil && u.String() != test.want {
			t.Errorf("%q: got %v %v, want %q", test.text, u, err, test.want)
		}
	}
}
