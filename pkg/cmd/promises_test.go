package cmd

import (
	"context"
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

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/internal/daemon"
	"github.com/kubectl-etcd/kubectl-etcd/internal/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/capture"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/remote"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/test/promises"
)

// promised compares lines with a list of test/promises. The tests here are those that need this package from inside.
func promised(t *testing.T, list string, lines []string) {
	t.Helper()
	promises.Keep(t, "../../test/promises/testdata/"+list, lines, *update)
}

// allCommands returns each command by what a user types for it, once for each alias.
func allCommands() map[string]*cobra.Command {
	all := map[string]*cobra.Command{}
	var visit func(path string, c *cobra.Command)
	visit = func(path string, c *cobra.Command) {
		c.InitDefaultHelpFlag()
		c.InitDefaultVersionFlag()
		all[path] = c
		for _, child := range c.Commands() {
			for _, name := range append([]string{child.Name()}, child.Aliases...) {
				visit(path+" "+name, child)
			}
		}
	}
	s, _, _ := testSession(nil)
	root := newRootCommand(s)
	root.InitDefaultHelpCmd()
	visit("etcd", root)
	return all
}

func TestPromisedCommands(t *testing.T) {
	var lines []string
	for path := range allCommands() {
		lines = append(lines, path)
	}
	promised(t, "commands.txt", lines)
}

// Each command is listed with all flags that it accepts, because one of its own can hide an inherited one.
func TestPromisedFlags(t *testing.T) {
	var lines []string
	for path, c := range allCommands() {
		add := func(f *pflag.Flag) {
			lines = append(lines, fmt.Sprintf("%s --%s %s", path, f.Name, f.Value.Type()))
			if f.Shorthand != "" {
				lines = append(lines, fmt.Sprintf("%s --%s -%s", path, f.Name, f.Shorthand))
			}
		}
		c.LocalFlags().VisitAll(add)
		c.InheritedFlags().VisitAll(add)
	}
	promised(t, "flags.txt", lines)
}

func TestPromisedExitCodes(t *testing.T) {
	var lines []string
	add := func(ctx context.Context, name string, err error) {
		code, _ := runError(ctx, err)
		lines = append(lines, fmt.Sprintf("%d %s", code, name))
	}
	for name, err := range sentinels {
		if !within[name] {
			add(t.Context(), name, fmt.Errorf("do it: %w", err))
		}
	}
	add(t.Context(), "remote.ErrProgram", remote.ErrProgram) // sentinels lacks it, because it is declared in internal
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	add(interrupted, "interrupted", interrupted.Err())
	add(t.Context(), "success", nil)
	add(t.Context(), "any other error", errors.New("boom"))
	add(t.Context(), "wrong usage", runThis(usagef("no"), rerun.Same()))
	add(t.Context(), "findings", exitWith(exitFindings))
	add(t.Context(), "no etcd found", &discover.NotFoundError{})
	promised(t, "exit-codes.txt", lines)
}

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
		{Time: now, Warning: "slow"},
		{Time: now, Err: errors.New("boom")},
		{Time: now, Capture: &capture.Event{Disagree: true}},
		{Time: now, Capture: &capture.Event{Lost: errors.New("boom")}},
		{Time: now, Capture: &capture.Event{Connected: "a"}},
		{Time: now, Capture: &capture.Event{Attested: segment.Hash{Revision: 2}}},
	}
}

// backup --follow and tail print a line of JSON for each event. test/promises lists all other JSON.
func TestPromisedJSONLines(t *testing.T) {
	s, out, _ := testSession(nil)
	s.output = "json"
	if err := s.complete(); err != nil {
		t.Fatal(err)
	}
	log := &followLog{out: out, json: true}
	for _, n := range everyNotice() {
		log.see(n)
	}
	log.pruned(&store.Pruning{Names: []string{"old"}})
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
	if err := (&tailOptions{target: target{session: s}}).print(change); err != nil {
		t.Fatal(err)
	}
	promised(t, "json-lines.txt", append(lines, fieldsOfLines(t, out.String(), "tail", "verb")...))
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
	promised(t, "metrics.txt", metricLines(slices.Collect(maps.Values(families))))
}

// metricLines lists the name and the type of each metric, and its labels.
func metricLines(families []*dto.MetricFamily) (lines []string) {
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

func TestPromisedAgentMetrics(t *testing.T) {
	id := store.ArchiveID{Name: "test", Etcd: "main"}
	archive, err := store.NewArchive(nil, id, store.Keys{})
	if err != nil {
		t.Fatal(err)
	}
	standby := daemon.New(daemon.Options{Backup: backup.ArchiveOptions{Archive: archive}})
	families, err := agentMetrics(standby, id, &metrics{}).Gather()
	if err != nil {
		t.Fatal(err)
	}
	promised(t, "agent-metrics.txt", metricLines(families))
}
