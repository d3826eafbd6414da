package main

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

// expect fails unless err contains want, or is nil if want is empty.
func expect(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func decode[T any](t *testing.T, text string) (value T) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		t.Fatal(err)
	}
	return value
}

func TestStatusCheck(t *testing.T) {
	const good = `{"healthy": true, "status": {"leader": "a"}}`
	for third, want := range map[string]string{
		"," + good:           "",
		"":                   "2 members instead of 3",
		`,{"name": "node2"}`: "node2 is not healthy",
		`,{"healthy": true, "status": {"leader": "b"}}`: "don't agree on a leader",
	} {
		expect(t, decode[statusReport](t, `{"members": [`+good+","+good+third+"]}").check(), want)
	}
}

func TestTuneCheck(t *testing.T) {
	for _, c := range []struct {
		measured, fsync, heartbeat, election seconds
		want                                 string
	}{
		{0.121, 0.004, 0.13, 1.3, ""},
		{0.118, 0.6, 0.3, 7.2, ""},
		{0.24, 0.004, 0.24, 2.64, "measured a round trip of 240ms"},
		{0.121, 0.004, 0.05, 1.3, "heartbeat interval of 50ms"},
		{0.121, 0.004, 0.3, 1.5, "heartbeat interval of 300ms"},
		{0.121, 0.004, 0.1, 1, "election timeout of 1s"}, // etcd's defaults
		{0.121, 0.004, 0.13, 13, "election timeout of 13s"},
	} {
		report := tuneReport{RTT: measure{c.measured}, Fsync: measure{c.fsync}}
		report.Timing.HeartbeatInterval, report.Timing.ElectionTimeout = c.heartbeat, c.election
		expect(t, report.check(c.measured.duration(), 120*time.Millisecond), c.want)
	}
}

func TestContentCheck(t *testing.T) {
	before := content{keys: map[string][]byte{"a": {1}}}
	for want, keys := range map[string]map[string][]byte{
		"":                    {"a": {1}},
		"a is missing":        {"b": {1}},
		"a has changed":       {"a": {2}},
		"2 keys instead of 1": {"a": {1}, "b": {1}},
	} {
		expect(t, content{keys: keys}.check(before), want)
	}
}

func TestSnapshotCheck(t *testing.T) {
	t.Parallel()
	server := etcdtest.StartServer(t)
	server.Put(t, "a", "1")
	old := server.Save(t)
	server.Put(t, "a", "2")
	now, err := readContent(t.Context(), server.Client)
	if err != nil {
		t.Fatal(err)
	}
	expect(t, checkSnapshot(server.Save(t), now), "")
	expect(t, checkSnapshot(old, now), "at revision 2, but etcd has 1 at revision 3")
}
