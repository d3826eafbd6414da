package logs_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/logs"
)

var noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func TestParse(t *testing.T) {
	const slow = `{"level":"warn","ts":"2026-03-01T13:00:00.000+0100","msg":"slow fdatasync","took":"3s"}`
	sync := logs.Line{At: noon, Level: logs.Warning, Text: "slow fdatasync", Took: 3 * time.Second}
	for text, want := range map[string]logs.Line{
		slow + "\r\n":                                   sync,
		"2026-03-01T12:00:09Z stderr F " + slow:         sync,
		"1772366409.000001 node0 etcd[12]: " + slow:     sync,
		"Mar  1 12:00:09 node0 k3s[12]: " + slow:        sync,
		fmt.Sprintf(`{"log":%q}`, slow+"\n"):            sync,
		fmt.Sprintf(`time="x" level=info msg=%q`, slow): sync,

		`2026-03-01T12:00:00Z E0301 12:00:00.1 1 a.go:1] "Unhandled Error" err="unable to sync the service: EOF" logger="x"`: {
			At: noon, Level: logs.Error, Text: "unable to sync the service", Error: "EOF",
		},
		`E0301 12:00:00.1 1 run.go:72] "command failed" err="no \"file\""`: {Level: logs.Fatal, Text: "command failed", Error: `no "file"`},
		`W0301 12:00:00.1 1 a.go:1] [core] [Channel #1]grpc: createTransport failed. Err: x509: unknown`: {
			Level: logs.Warning, Text: "grpc: createTransport failed. Err", Error: "x509: unknown",
		},
		`2026-03-01 12:00:00.000000 W | etcdserver: timed out`:            {At: noon, Level: logs.Warning, Text: "etcdserver: timed out"},
		`time="2026-03-01T12:00:00Z" level=fatal msg="Error: no token"`:   {At: noon, Level: logs.Fatal, Text: "no token"},
		`{"level":"fatal","msg":"discovery failed","error":"port taken"}`: {Level: logs.Fatal, Text: "port taken"},
		`panic: freepages`: {Level: logs.Fatal, Text: "panic: freepages"},
		`{"level":`:        {Text: `{"level":`},
	} {
		if diff := cmp.Diff(want, logs.Parse(text)); diff != "" {
			t.Errorf("%s:\n%s", text, diff)
		}
	}
}

// log returns a line of etcd for each "SECONDS LEVEL MESSAGE|FIELDS".
func log(lines ...string) []byte {
	var text strings.Builder
	for _, line := range lines {
		parts := strings.SplitN(line, " ", 3)
		after, _ := time.ParseDuration(parts[0] + "s")
		message, fields, _ := strings.Cut(parts[2], "|")
		fmt.Fprintf(&text, `{"level":%q,"ts":%q,"msg":%q%s}`+"\n", parts[1], noon.Add(after).Format(time.RFC3339), message, fields)
	}
	return []byte(text.String())
}

func TestDigestGroupsWhatIsNotUsual(t *testing.T) {
	d := logs.Digest{Program: logs.Etcd}
	d.Read(log(
		`-1 warn too old`,
		`0 warn simple token is not cryptographically signed`,
		`1 warn rejected connection on client endpoint|,"error":"EOF"`,
		`2 warn rejected connection on client endpoint|,"error":"tls: bad certificate"`,
		`3 warn 8e9e05c52164694d stepped down at term 7|,"took":"2s"`,
		`4 warn 1e9e05c52164694d stepped down at term 12|,"took":"1s"`,
		`5 warn prober|,"remote-peer-id":"a","error":"first"`,
		`6 warn prober|,"remote-peer-id":"b","error":"other"`,
		`7 warn prober|,"remote-peer-id":"a","error":"`+strings.Repeat("long ", 100)+`cause"`,
		`8 info fine`,
	), noon)
	var got []string
	for _, m := range d.Messages {
		got = append(got, fmt.Sprint(m.Text, " ", m.Peer, " ", m.Count, " ", m.Last.Sub(m.First), " ", m.Longest))
	}
	want := []string{
		"rejected connection on client endpoint  1 0s 0s", "1e9e05c52164694d stepped down at term 12  2 1s 2s", "prober a 2 2s 0s", "prober b 1 0s 0s",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if example := d.About("a", nil)[0].Example; len(example) > 210 || !strings.HasSuffix(example, "long cause") {
		t.Errorf("the example is not the end of the last error: %s", example)
	}
}

func TestAPauseBeginsAnotherTrouble(t *testing.T) {
	d := logs.Digest{Program: logs.Etcd}
	d.Read(log(`0 warn slow`, `300 warn slow`, `330 warn slow`), time.Time{})
	if m := d.Messages[0]; !m.First.Equal(noon) || !m.Since.Equal(noon.Add(5*time.Minute)) {
		t.Errorf("%+v", m)
	}
}

func TestDigestFollowsRuns(t *testing.T) {
	d := logs.Digest{Program: logs.Etcd}
	d.Read(append(log(
		`0 info Running: `, `0 info starting an etcd server`, `1 info added member|,"added-peer-id":"old"`,
		`2 info a became leader at term 2`, `3 info ready to serve client requests`, `4 info added member|,"added-peer-id":"new"`,
		`5 panic tocommit(9) is out of range`,
	), "panic: tocommit(9) is out of range\n\ngoroutine 1 [running]:\n"...), time.Time{})
	d.Read(log(`9 info starting an etcd server`, `10 info received signal; shutting down`), time.Time{})
	var got []string
	for _, e := range d.Events {
		got = append(got, strings.TrimSpace(string(e.Kind)+" "+e.Text))
	}
	if diff := cmp.Diff([]string{"started", "elected", "added new", "failed tocommit(9) is out of range", "started", "stopped"}, got); diff != "" {
		t.Error(diff)
	}
	if !d.Ready.Equal(noon.Add(3*time.Second)) || len(d.Messages) != 1 {
		t.Errorf("ready at %s, with %v", d.Ready, d.Messages)
	}
}

func TestAFloodDoesNotHideTheLastWords(t *testing.T) {
	var lines []string
	for i := range 1000 {
		lines = append(lines, fmt.Sprintf("0 warn %c%c", 'g'+i%20, 'g'+i/20))
	}
	d := logs.Digest{Program: logs.Etcd}
	d.Read(log(append(lines, "1 fatal the end")...), time.Time{})
	if count := len(d.Messages); count > 201 || d.Messages[count-1].Text != "the end" {
		t.Errorf("%d groups, and the last is %v", count, d.Messages[count-1])
	}
}

func TestADigestHasNoSecrets(t *testing.T) {
	d := logs.Digest{Program: logs.Etcd}
	d.Read(log(`0 warn token=swordfish is wrong`, `1 warn no proxy|,"error":"https://me:swordfish@proxy"`, `2 fatal password: swordfish`), time.Time{})
	if text := fmt.Sprint(d); strings.Contains(text, "swordfish") || len(d.Messages) != 3 {
		t.Error(text)
	}
}

func TestALongLineIsAsFastAsUsualOnes(t *testing.T) {
	read := func(text []byte) (logs.Digest, time.Duration) {
		d, began := logs.Digest{Program: logs.Etcd}, time.Now()
		d.Read(text, time.Time{})
		return d, time.Since(began)
	}
	long := log("0 warn token=swordfish " + strings.Repeat("https://a:b ", 200_000) + "password=swordfish is wrong")
	line := string(log("0 warn apply request took too long"))
	_, usual := read([]byte(strings.Repeat(line, len(long)/len(line))))
	d, took := read(long)
	if took > 2*usual+300*time.Millisecond {
		t.Errorf("it took %s, and usual lines of that size %s", took, usual)
	}
	if text := fmt.Sprint(d); strings.Contains(text, "swordfish") || len(d.Messages) != 1 || !strings.HasSuffix(d.Messages[0].Example, "is wrong") {
		t.Error(text)
	}
}

func FuzzDigest(f *testing.F) {
	f.Add(log(`0 warn slow|,"took":"1s"`))
	f.Add([]byte("1772366409.1 n kernel: I/O error, dev vda\nE0301 1:1 1 a.go:1] \"a\" err=\"b\"\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		d := logs.Digest{Program: logs.Kernel}
		d.Read(text, time.Time{})
		for _, m := range d.Messages {
			if m.Count < 1 || len(m.Text) > 400 || len(m.Example) > 210 {
				t.Errorf("%+v", m)
			}
		}
	})
}

func TestTheLongestRequestIsShownWithItsKey(t *testing.T) {
	const slow = `{"level":"warn","msg":"apply request took too long","took":%q,"request":"key:\"/registry/%s/\" limit:5"}` + "\n"
	var d logs.Digest
	d.Read(fmt.Appendf(nil, slow+slow, "8s", "pods", "110ms", "leases"), time.Time{})
	if len(d.Messages) != 1 || d.Messages[0].Example != `key:"/registry/pods/"` {
		t.Errorf("got %+v", d.Messages)
	}
}

func TestAMemberMayBeANumber(t *testing.T) {
	if got := logs.Parse(`{"level":"warn","msg":"Current member isn't a leader","local-member-id":12}`); got.Level != logs.Warning {
		t.Errorf("got %+v", got)
	}
}
