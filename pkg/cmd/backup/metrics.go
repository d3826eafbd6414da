package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"net/http"
	"path"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Metrics are the Prometheus metrics of a continuous backup. A nil *metrics ignores all events.
type Metrics struct {
	server *http.Server
	ended  chan error

	mu                             sync.Mutex
	lastBase, lastSegment, until   time.Time
	revision, head, events, bytes  float64
	baseBytes, failures, waiting   float64
	disagree, connected, timelines float64
	floor                          float64
	judge                          func() verdict.Verdict // nil until the backup runs
}

// JudgeBy sets where the verdict on the backup comes from.
func (m *Metrics) JudgeBy(judge func() verdict.Verdict) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.judge = judge
}

func (m *Metrics) backupOK() (value float64, known bool) {
	if m.judge == nil {
		return 0, false
	}
	if m.judge().Fails() {
		return 0, true
	}
	return 1, true
}

// startMetrics serves the metrics on an address, or returns nil if the address is empty.
func startMetrics(address, archive string) (*Metrics, error) {
	if address == "" {
		return nil, nil
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("serve metrics: %w", err)
	}
	m := &Metrics{ended: make(chan error, 1)}
	registry := prometheus.NewRegistry()
	collector := prometheus.WrapCollectorWith(prometheus.Labels{"archive": archive}, m)
	if path.Base(archive) == store.RecordingFolder { // no alert may take a recording for a backup of etcd
		collector = prometheus.WrapCollectorWithPrefix("recording_", collector)
	}
	registry.MustRegister(collector)
	mux := http.NewServeMux()
	mux.Handle("/metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	m.server = &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second}
	go func() { m.ended <- m.server.Serve(listener) }()
	return m, nil
}

func (m *Metrics) close() error {
	if m == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	err := m.server.Shutdown(ctx)
	if ended := <-m.ended; !errors.Is(ended, http.ErrServerClosed) {
		err = errors.Join(err, ended)
	}
	return err
}

func (m *Metrics) see(n backup.Notice) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case n.Segment != nil:
		s := n.Segment.Summary
		m.lastSegment, m.until, m.revision = n.Time, s.LastTime, float64(s.Last)
		m.events, m.bytes, m.waiting = m.events+float64(s.Events), m.bytes+float64(n.Segment.Bytes), float64(n.Segment.Waiting)
		m.head = max(m.head, m.revision)
	case n.Inherited != nil:
		m.waiting = float64(n.Inherited.Waiting)
	case n.Base != nil:
		m.lastBase, m.baseBytes = n.Time, float64(n.Base.Info.StoredSize)
		m.revision = max(m.revision, float64(n.Base.Info.Last))
		if m.floor == 0 {
			m.floor = float64(n.Base.Info.Floor)
		}
	case n.Idle != nil:
		m.until = n.Idle.Time
	case n.Timeline != nil:
		m.until = cmp.Or(m.until, n.Timeline.Until, n.Time) // so that a restart ends no alert
		if n.Timeline.Opened {
			m.timelines++
		}
	case n.Err != nil:
		m.failures++
		m.waiting, m.head = max(m.waiting, float64(n.Waiting)), max(m.head, float64(n.Captured))
	case n.Capture != nil:
		m.capture(n)
	}
}

func (m *Metrics) capture(n backup.Notice) {
	switch e := n.Capture; {
	case e.Disagree:
		m.disagree = 1
	case e.Lost != nil:
		m.connected = 0
	case e.Connected != "":
		m.connected, m.head = 1, max(m.head, float64(e.Head))
	}
}

var metricDescriptions = []struct {
	name, help string
	kind       prometheus.ValueType
	value      func(*Metrics) (float64, bool)
}{
	{"backup_ok", "1 if the backup is current, complete and has the archive's keys, by the usual verdict.", prometheus.GaugeValue, (*Metrics).backupOK},
	{"last_base_age_seconds", "Time since the last full backup was stored; absent if there is none.", prometheus.GaugeValue, func(m *Metrics) (float64, bool) { return age0(m.lastBase) }},
	{"last_segment_age_seconds", "Time since the last changes were stored; absent if there are none.", prometheus.GaugeValue, func(m *Metrics) (float64, bool) { return age0(m.lastSegment) }},
	{"lag_seconds", "Age of the newest state that this writer stored or found; a time in the future counts as old.", prometheus.GaugeValue, func(m *Metrics) (float64, bool) { return age0(m.until) }},
	{"archived_revision", "Last revision in the archive.", prometheus.GaugeValue, func(m *Metrics) (float64, bool) { return m.revision, m.revision > 0 }},
	{"restorable_from_revision", "First revision that can be restored from this writer's backups.", prometheus.GaugeValue, func(m *Metrics) (float64, bool) { return m.floor, m.floor > 0 }},
	{"lag_revisions", "Revisions that etcd has and the archive does not have yet.", prometheus.GaugeValue, func(m *Metrics) (float64, bool) { return max(m.head-m.revision, 0), m.revision > 0 }},
	{"events_total", "Events stored in the archive.", prometheus.CounterValue, func(m *Metrics) (float64, bool) { return m.events, true }},
	{"segment_bytes_total", "Bytes of changes stored in the archive.", prometheus.CounterValue, func(m *Metrics) (float64, bool) { return m.bytes, true }},
	{"last_base_bytes", "Size of the last full backup as stored, in bytes.", prometheus.GaugeValue, func(m *Metrics) (float64, bool) { return m.baseBytes, m.baseBytes > 0 }},
	{"segments_waiting", "Files with changes that wait to be uploaded.", prometheus.GaugeValue, func(m *Metrics) (float64, bool) { return m.waiting, true }},
	{"errors_total", "Uploads and full backups that failed and were tried again.", prometheus.CounterValue, func(m *Metrics) (float64, bool) { return m.failures, true }},
	{"timelines_opened_total", "Timelines that this writer opened.", prometheus.CounterValue, func(m *Metrics) (float64, bool) { return m.timelines, true }},
	{"connected", "1 while the changes of a member are followed.", prometheus.GaugeValue, func(m *Metrics) (float64, bool) { return m.connected, true }},
	{"members_disagree", "1 after members were found to have different data.", prometheus.GaugeValue, func(m *Metrics) (float64, bool) { return m.disagree, true }},
}

// age0 returns how far a time is from now. A time in the future, from a wrong clock, counts as equally old.
func age0(t time.Time) (float64, bool) { return math.Abs(time.Since(t).Seconds()), !t.IsZero() }

// Describe implements prometheus.Collector.
func (m *Metrics) Describe(to chan<- *prometheus.Desc) {
	for _, d := range metricDescriptions {
		to <- prometheus.NewDesc("kubectl_etcd_"+d.name, d.help, nil, nil)
	}
}

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(to chan<- prometheus.Metric) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, d := range metricDescriptions {
		if value, ok := d.value(m); ok {
			to <- prometheus.MustNewConstMetric(prometheus.NewDesc("kubectl_etcd_"+d.name, d.help, nil, nil), d.kind, value)
		}
	}
}
