groups:
  - name: kubectl-etcd ${archive}
    rules:
      # Standbys have no age or a growing one, so the smallest counts. No age at all is late too.
      # The range bridges the gaps of agents that keep restarting. Longer gaps are EtcdBackupAgentsAbsent.
      - alert: EtcdBackupLate
        expr: |
          max by (archive) (max_over_time(kubectl_etcd_flush_interval_seconds{archive="${archive}"}[2m]))
          unless
            min by (archive) (kubectl_etcd_backup_age_seconds{archive="${archive}"})
            <= 2 * max by (archive) (kubectl_etcd_flush_interval_seconds{archive="${archive}"}) + 40
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: New changes in etcd are not backed up.
          description: "The store has confirmed no recent state of ${archive}. See why: kubectl etcd agent status"
          runbook_url: ${home}/blob/main/docs/monitoring.md#etcdbackuplate

      - alert: EtcdBackupAgentsAbsent
        expr: absent_over_time(kubectl_etcd_agent_ready{archive="${archive}"}[2m])
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: It is not known whether etcd is backed up.
          description: "Prometheus reaches no agent of ${archive}. Check whether they run: kubectl etcd agent status"
          runbook_url: ${home}/blob/main/docs/monitoring.md#etcdbackupagentsabsent

      - alert: EtcdFullBackupLate
        expr: |
          min by (archive) (kubectl_etcd_base_age_seconds{archive="${archive}"})
          > 2 * max by (archive) (kubectl_etcd_base_interval_seconds{archive="${archive}"})
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: etcd has no recent full backup.
          description: "The last full backup of ${archive} is {{ $value | humanizeDuration }} old. See why: kubectl etcd agent status"
          runbook_url: ${home}/blob/main/docs/monitoring.md#etcdfullbackuplate

      # The range outlasts a restart of the agents. The age shows a failure between two scrapes.
      - alert: EtcdBackupProofFailed
        expr: |
          max by (archive) (max_over_time(kubectl_etcd_proof_failing{archive="${archive}"}[6h])) == 1
          or min by (archive) (kubectl_etcd_proof_failure_age_seconds{archive="${archive}"}) < 6 * 3600
        labels: {severity: critical}
        annotations:
          summary: A backup of etcd was damaged, or differed from etcd.
          description: "A proof of ${archive} has failed within the last 6 hours. Test the newest backup: kubectl etcd agent status --prove"
          runbook_url: ${home}/blob/main/docs/monitoring.md#etcdbackupprooffailed

      # A new writer first takes a full backup, and runs its proof before the next one: "for" waits for that.
      - alert: EtcdBackupNotProven
        expr: |
          max by (archive) (kubectl_etcd_proof_enabled{archive="${archive}"}) == 1
          unless min by (archive) (kubectl_etcd_proof_age_seconds{archive="${archive}"}) < ${proveEvery}
        for: ${grace}s
        labels: {severity: warning}
        annotations:
          summary: It is not known whether the backup of etcd can be restored.
          description: "No proof of ${archive} has passed in time. Run one now: kubectl etcd agent status --prove"
          runbook_url: ${home}/blob/main/docs/monitoring.md#etcdbackupnotproven

      - alert: EtcdBackupGap
        expr: min by (archive) (kubectl_etcd_gap_age_seconds{archive="${archive}"}) < 6 * 3600
        labels: {severity: warning}
        annotations:
          summary: Some changes of etcd are missing in the backup.
          description: "${archive} has a gap. See which moments can be restored: kubectl etcd backups --archive LOCATION"
          runbook_url: ${home}/blob/main/docs/monitoring.md#etcdbackupgap

      # The writer tries again after each full backup.
      - alert: EtcdBackupNotPruned
        expr: max by (archive) (kubectl_etcd_pruning_failing{archive="${archive}"}) == 1
        for: ${grace}s
        labels: {severity: warning}
        annotations:
          summary: Old backups of etcd are not deleted, so the store fills up.
          description: "The agent can't prune ${archive}. See why: kubectl etcd agent status"
          runbook_url: ${home}/blob/main/docs/monitoring.md#etcdbackupnotpruned

      - alert: EtcdBackupAgentNotReady
        expr: min by (archive, instance, node) (kubectl_etcd_agent_ready{archive="${archive}"} or up{archive="${archive}"}) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A backup agent of etcd can't write or take over.
          description: "The agent of ${archive} on {{ or $labels.node $labels.instance }} is not ready. See why: kubectl etcd agent status"
          runbook_url: ${home}/blob/main/docs/monitoring.md#etcdbackupagentnotready

      # A node that is being upgraded or recovered has its manifests back within that time.
      - alert: EtcdNodeFilesNotStored
        expr: max by (archive, instance, node) (kubectl_etcd_node_files_failing{archive="${archive}"}) == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The backup may lack keys that are needed to rebuild the cluster.
          description: "The agent of ${archive} on {{ or $labels.node $labels.instance }} can't store all of its node's files. See why: kubectl etcd agent status"
          runbook_url: ${home}/blob/main/docs/monitoring.md#etcdnodefilesnotstored

      - alert: EtcdBackupNotReliable
        expr: max by (archive) (kubectl_etcd_backup_ok{archive="${archive}"}) == 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: The etcd backup is late, damaged or incomplete, or lacks a key.
          description: "The backup ${archive} can't be relied on. See why: kubectl etcd agent status"
          runbook_url: ${home}/blob/main/docs/monitoring.md#etcdbackupnotreliable

      # Only the writer has this metric, so the range outlasts a takeover.
      - alert: EtcdMembersDisagree
        expr: max by (archive) (max_over_time(kubectl_etcd_members_disagree{archive="${archive}"}[6h])) == 1
        labels: {severity: critical}
        annotations:
          summary: The members of etcd have different data.
          description: "The agent of ${archive} got different hashes from two members. Compare the members: kubectl etcd health --deep"
          runbook_url: ${home}/blob/main/docs/monitoring.md#etcdmembersdisagree
