package backup

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// everyNotice returns one of each event of a continuous backup.
func everyNotice() []backup.Notice {
	now := time.Now()
	base, stored := &backup.BaseNotice{}, &backup.SegmentNotice{}
	base.Info.Last, base.Info.Floor, base.Info.StoredSize = 2, 1, 100
	return []backup.Notice{
		{Time: now, Timeline: &backup.TimelineNotice{}},
		{Time: now, Segment: stored},
		{Time: now, Base: base},
		{Time: now, Idle: &segment.Progress{Time: now}},
		{Time: now, Warning: warning.Advisory(warning.State, "slow")},
		{Time: now, Err: errors.New("boom")},
		{Time: now, Capture: &backup.CaptureEvent{Disagree: true}},
		{Time: now, Capture: &backup.CaptureEvent{Lost: errors.New("boom")}},
		{Time: now, Capture: &backup.CaptureEvent{Connected: "a"}},
		{Time: now, Capture: &backup.CaptureEvent{Attested: segment.Hash{Revision: 2}}},
	}
}

// backup --follow and tail print a line of JSON for each event. test/promises lists all other JSON.
func TestPromisedJSONLines(t *testing.T) {
	s, out, _ := clitest.NewSession(nil)
	s.Output = "json"
	if err := s.Complete(); err != nil {
		t.Fatal(err)
	}
	log := &FollowLog{Out: out, JSON: true}
	for _, n := range everyNotice() {
		log.see(n)
	}
	log.pruned(&store.Pruning{Names: []string{"old"}})
	(&filesToSave{}).log(log, time.Now())
	lines := fieldsOfLines(t, out.String(), "backup", "event")

	out.Reset()
	var change segment.Change
	for _, kv := range []*mvccpb.KeyValue{
		{Key: []byte("/registry/pods/shop/web"), Version: 1, Lease: 1},
		{Key: []byte("\xff"), Version: 2},
		{Key: []byte("/registry/pods/shop/old")},
	} {
		record, err := proto.Marshal(kv)
		if err != nil {
			t.Fatal(err)
		}
		change.Events = append(change.Events, segment.Event{Record: record, Tombstone: kv.Version == 0})
	}
	if err := (&tailOptions{Target: cli.Target{Session: s}}).print(change); err != nil {
		t.Fatal(err)
	}
	clitest.Promised(t, "json-lines.txt", append(lines, fieldsOfLines(t, out.String(), "tail", "verb")...))
}

// fieldsOfLines lists the fields in a command's output, for each value of the field that says what a line is about.
func fieldsOfLines(t *testing.T, output, name, about string) (lines []string) {
	t.Helper()
	kinds := map[byte]string{'"': "string", 't': "boolean", 'f': "boolean", '[': "list", '{': "object", 'n': "null"}
	for line := range strings.Lines(output) {
		var fields map[string]json.RawMessage
		if err := json.Unmarshal([]byte(line), &fields); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		for field, value := range fields {
			kind, ok := kinds[value[0]]
			if !ok {
				kind = "number"
			}
			lines = append(lines, fmt.Sprintf("%s %s=%s .%s %s", name, about, fields[about], field, kind))
		}
	}
	return lines
}

func TestPromisedMetrics(t *testing.T) {
	m, err := startMetrics("127.0.0.1:0", "test/main")
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range everyNotice() {
		m.see(n)
	}
	m.JudgeBy(func() verdict.Verdict { return verdict.Judge(verdict.Facts{}) })
	page := httptest.NewRecorder()
	m.server.Handler.ServeHTTP(page, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	if err := m.close(); err != nil {
		t.Fatal(err)
	}
	parser := expfmt.NewTextParser(model.LegacyValidation)
	families, err := parser.TextToMetricFamilies(page.Body)
	if err != nil {
		t.Fatal(err)
	}
	clitest.Promised(t, "metrics.txt", clitest.MetricLines(slices.Collect(maps.Values(families))))
}
