# Alert rules for Prometheus; see ../guides/monitoring.md.
# Rules about the whole swarm drop the label `instance`, so that a new leader does not restart them.
groups:
  - name: skein-nodes
    rules:
      - alert: SkeinDaemonDown
        expr: up{job=~"skein.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The daemon at {{ $labels.instance }} does not answer."
          description: "Run 'systemctl status skein' there. Its tasks may still run."
      - alert: SkeinNodeNotReady
        expr: min without (check) (skein_node_check_ok) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not ready."
          description: "Its /readyz says why."
      - alert: SkeinDiskFull
        expr: skein_disk_free_bytes / skein_disk_size_bytes < 0.1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The data root of {{ $labels.instance }} has less than 10 % free."
          description: "'skein alert ls' shows what uses the space. A manager stops when it can't write."
      - alert: SkeinCertificateNotRenewed
        expr: >-
          (skein_certificate_expiry_timestamp_seconds{certificate="node"} - time())
          / (skein_certificate_expiry_timestamp_seconds - skein_certificate_start_timestamp_seconds) < 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} is about to expire."
          description: "It should have been renewed. Check the node's clock and its daemon's log."
      - alert: SkeinRootCertificateExpires
        expr: min without (instance) (skein_certificate_expiry_timestamp_seconds{certificate="root"}) - time() < 90 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The root certificate expires within 90 days."
          description: "Run 'skein swarm ca --rotate'."
      - alert: SkeinAuditLosesRecords
        expr: increase(skein_audit_lost_records_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} can't write its audit log."
          description: "Its daemon's log says why."
      - alert: SkeinCallsRefused
        expr: sum without (reason) (increase(skein_rpc_refusals_total[10m])) > 20
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps refusing calls from the network."
          description: "'skein audit --filter outcome=refused' names the caller, often a node that was removed."
  - name: skein-managers
    rules:
      - alert: SkeinNoLeader
        expr: >-
          count by (job) (skein_node_check_ok)
          unless on (job) skein_raft_is_leader == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The swarm has no leader."
          description: "Tasks run on, but none is replaced. Bring back more than half of the managers."
      - alert: SkeinQuorumAtRisk
        expr: >-
          max without (instance) (skein_raft_reachable_members < skein_raft_members
          and skein_raft_reachable_members - 1 <= skein_raft_members / 2)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The swarm loses its quorum if one more manager fails."
          description: "Bring back or replace the managers that 'skein node ls' shows as unreachable."
      - alert: SkeinManyElections
        expr: max without (instance) (changes(skein_raft_term[15m])) > 4
        labels: {severity: warning}
        annotations:
          summary: "The managers keep electing leaders."
          description: "Run 'skein doctor': a manager's disk, processor or network is too slow."
      - alert: SkeinCommitsSlow
        expr: histogram_quantile(0.9, rate(skein_raft_commit_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Commits take more than half a second at {{ $labels.instance }}."
          description: "Run 'skein doctor', which measures the managers' disks."
      - alert: SkeinNodeDown
        expr: max without (instance) (skein_cluster_node_ready{availability!="drain"}) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} is down."
          description: "Bring it back, or remove it with 'skein node rm'."
      - alert: SkeinBackupFailed
        expr: max without (instance) (skein_backup_failed) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The last scheduled backup failed."
          description: "'skein info' says why."
      - alert: SkeinBackupOverdue
        expr: time() - max without (instance) (skein_backup_next_timestamp_seconds) > 1800
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A scheduled backup is more than 30 minutes late."
          description: "Check the leader's log and its backup directory."
      - alert: SkeinBackupOld
        expr: time() - max without (instance) (skein_backup_last_success_timestamp_seconds != 0) > 8 * 86400
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The last scheduled backup is older than 8 days."
          description: "Run 'skein swarm backup' now, then see 'skein info'."
  - name: skein-problems
    rules:
      - alert: SkeinProblem
        expr: max without (instance, condition) (skein_problems{muted="false", root="true"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The cluster has a problem of the type {{ $labels.type }}."
          description: "Run 'skein alert ls' for its cause and repair."
  - name: skein-services
    rules:
      - alert: SkeinServiceDown
        expr: max without (instance) (skein_service_running_tasks == 0 and skein_service_desired_tasks > 0)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Service {{ $labels.service }} has no running task."
          description: "Run 'skein service explain {{ $labels.service }}'."
      - alert: SkeinServiceDegraded
        expr: max without (instance) (skein_service_running_tasks > 0 and skein_service_running_tasks < skein_service_desired_tasks)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Service {{ $labels.service }} runs fewer tasks than it should."
          description: "Run 'skein service explain {{ $labels.service }}'."
      - alert: SkeinTasksKeepFailing
        expr: max without (instance) (changes(skein_service_last_failure_timestamp_seconds[30m])) > 3
        labels: {severity: warning}
        annotations:
          summary: "Tasks of {{ $labels.service }} fail again and again."
          description: "Run 'skein service logs {{ $labels.service }}'."
      - alert: SkeinUpdatePaused
        expr: max without (instance) (skein_service_update_paused) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Failures have paused the update of {{ $labels.service }}."
          description: "Update it again, or run 'skein service rollback {{ $labels.service }}'."
      - alert: SkeinTaskNearMemoryLimit
        expr: skein_task_memory_bytes / skein_task_memory_limit_bytes > 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A task of {{ $labels.service }} uses over 90 % of its memory limit."
          description: "Raise --limit-memory before the kernel kills it."
      - alert: SkeinVolumeBackupFailed
        expr: max without (instance) (skein_volume_backups{state="failed"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The last backup of a volume of {{ $labels.service }} failed."
          description: "'skein doctor' says why, and how to repeat it."
      - alert: SkeinVolumeBackupOverdue
        expr: max without (instance) (skein_volume_backups{state="overdue"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The backup of a volume of {{ $labels.service }} is overdue."
          description: "'skein doctor' names the volume, and what its backup waits for."
      - alert: SkeinRepositoryCheckFailed
        expr: min without (instance) (skein_repository_check_ok) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The check of repository {{ $labels.repository }} has failed or is overdue."
          description: "'skein doctor' has the cause, and 'skein volume repository check' repeats the check."
      - alert: SkeinMeshRefusesClients
        # Clients outside a port's allow-list don't count.
        expr: >-
          sum without (instance) (
            rate(skein_mesh_refused_total[3m]) - rate(skein_mesh_denied_total[3m])
          ) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Clients of {{ $labels.service }} are turned away at {{ $labels.port }}."
          description: "No replica answers, or the port is at a limit."
      - alert: SkeinRouteCertificateMissing
        expr: max without (instance) (skein_route_certificate_expiry_timestamp_seconds) == 0
        for: 30m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.certificate }} has had no certificate for 30 minutes."
          description: "'skein doctor' and 'skein service explain' say why."
      - alert: SkeinRouteCertificateExpiring
        expr: >-
          max without (instance) (skein_route_certificate_expiry_timestamp_seconds > 0) - time()
          < clamp_max(max without (instance) (skein_route_certificate_expiry_timestamp_seconds
          - skein_route_certificate_start_timestamp_seconds) / 4, 30 * 86400)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The certificate {{ $labels.certificate }} is near or past its end."
          description: "'skein doctor' says why it is not renewed. Replace a secret's with 'skein secret update'."
      - alert: SkeinPortNotServed
        expr: skein_mesh_failed_ports > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} can't listen on a published port."
          description: "'skein info' there names the port and the reason."
