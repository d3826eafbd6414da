package daemon

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
)

// Metrics returns the agent's report as Prometheus gauges. What is not known is absent, never 0.
func (a *Agent) Metrics() prometheus.Collector {
	return prometheus.CollectorFunc(func(to chan<- prometheus.Metric) {
		gauges(a.Report(), func(name, help string, value float64) {
			to <- prometheus.MustNewConstMetric(prometheus.NewDesc("kubectl_etcd_"+name, help, nil, nil), prometheus.GaugeValue, value)
		})
	})
}

func gauges(r agent.Report, gauge func(name, help string, value float64)) {
	flag := func(name, help string, set bool) {
		gauge(name, help, map[bool]float64{true: 1}[set])
	}
	seconds := func(name, help string, d time.Duration) { gauge(name, help, d.Seconds()) }
	flag("agent_writing", "1 if this agent is the writer.", r.Writes)
	flag("agent_ready", "1 if this agent reaches etcd and the store.", r.Ready)
	seconds("flush_interval_seconds", "The setting --flush.", r.Flush)
	seconds("base_interval_seconds", "The setting --every.", r.Every)
	if r.Stored != nil {
		seconds("backup_age_seconds", "Age of the newest state that the store has confirmed to this agent.", r.Stored.Age)
	}
	if r.Base != nil {
		seconds("base_age_seconds", "Age of the newest full backup that this agent knows.", r.Base.Age)
	}
	if r.GapAge != nil {
		seconds("gap_age_seconds", "Time since the writer found that changes are missing in the archive.", *r.GapAge)
	}
	flag("pruning_failing", "1 if this agent writes, and could not delete old backups.", r.NotPruned != "")
	flag("proof_enabled", "1 unless the proof is turned off.", !r.Proofs.Off)
	flag("proof_failing", "1 if a proof has failed, and none has passed since.", r.Proofs.Failing())
	if r.Proofs.Passed != nil {
		seconds("proof_age_seconds", "Time since a proof passed.", r.Proofs.Passed.Age)
	}
	if r.Proofs.Failed != nil {
		seconds("proof_failure_age_seconds", "Time since a proof failed.", r.Proofs.Failed.Age)
	}
	if files := r.NodeFiles; files != nil {
		flag("node_files_failing", "1 if this agent can't read or store a file that a rebuild needs.", files.Problem != "")
		if files.Age != nil {
			seconds("node_files_age_seconds", "Time since this node's files were stored. It grows while they don't change.", *files.Age)
		}
	}
}
