# Every alert fires for the job skein-bad and stays silent for skein-good.
rule_files: [../../../../docs/monitoring/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="skein-good"}', values: 1x60}
      - {series: 'up{job="skein-bad"}', values: 0x60}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SkeinDaemonDown",alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{job="skein-bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'skein_node_check_ok{check="swarm",job="skein-good"}', values: 1x60}
      - {series: 'skein_node_check_ok{check="swarm",job="skein-bad"}', values: 1x60}
      - {series: 'skein_node_check_ok{check="session",job="skein-good"}', values: 1x60}
      - {series: 'skein_node_check_ok{check="session",job="skein-bad"}', values: 0x60}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SkeinNodeNotReady",alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{job="skein-bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'skein_disk_free_bytes{job="skein-good"}', values: 11x60}
      - {series: 'skein_disk_free_bytes{job="skein-bad"}', values: 9x60}
      - {series: 'skein_disk_size_bytes{job="skein-good"}', values: 100x60}
      - {series: 'skein_disk_size_bytes{job="skein-bad"}', values: 100x60}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SkeinDiskFull",alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{job="skein-bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'skein_certificate_expiry_timestamp_seconds{certificate="node",job="skein-good"}', values: 200000x60}
      - {series: 'skein_certificate_expiry_timestamp_seconds{certificate="node",job="skein-bad"}', values: 9000x60}
      - {series: 'skein_certificate_start_timestamp_seconds{certificate="node",job="skein-good"}', values: -800000x60}
      - {series: 'skein_certificate_start_timestamp_seconds{certificate="node",job="skein-bad"}', values: -800000x60}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SkeinCertificateNotRenewed",alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{job="skein-bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'skein_certificate_expiry_timestamp_seconds{certificate="root",job="skein-good"}', values: 8000000x60}
      - {series: 'skein_certificate_expiry_timestamp_seconds{certificate="root",job="skein-bad"}', values: 7000000x60}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SkeinRootCertificateExpires",alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{job="skein-bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'skein_audit_lost_records_total{job="skein-good"}', values: 3x60}
      - {series: 'skein_audit_lost_records_total{job="skein-bad"}', values: 0x55 1x4}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SkeinAuditLosesRecords",alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{job="skein-bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'skein_rpc_refusals_total{reason="denied",job="skein-good"}', values: 0+1x60}
      - {series: 'skein_rpc_refusals_total{reason="denied",job="skein-bad"}', values: 0+5x60}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SkeinCallsRefused",alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{job="skein-bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'skein_node_check_ok{check="swarm",job="skein-good"}', values: 1x60}
      - {series: 'skein_node_check_ok{check="swarm",job="skein-bad"}', values: 1x60}
      - {series: 'skein_raft_is_leader{job="skein-good"}', values: 1x60}
      - {series: 'skein_raft_is_leader{job="skein-bad"}', values: 1x40 stale}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SkeinNoLeader",alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{job="skein-bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'skein_raft_members{job="skein-good"}', values: 5x60}
      - {series: 'skein_raft_members{job="skein-bad"}', values: 5x60}
      - {series: 'skein_raft_reachable_members{job="skein-good"}', values: 4x60}
      - {series: 'skein_raft_reachable_members{job="skein-bad"}', values: 3x60}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SkeinQuorumAtRisk",alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{job="skein-bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'skein_raft_term{job="skein-good"}', values: 1x55 2x4}
      - {series: 'skein_raft_term{job="skein-bad"}', values: 1+1x60}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SkeinManyElections",alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{job="skein-bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'skein_raft_commit_duration_seconds_bucket{le="0.5",job="skein-good"}', values: 0+19x60}
      - {series: 'skein_raft_commit_duration_seconds_bucket{le="0.5",job="skein-bad"}', values: 0+5x60}
      - {series: 'skein_raft_commit_duration_seconds_bucket{le="1.0",job="skein-good"}', values: 0+20x60}
      - {series: 'skein_raft_commit_duration_seconds_bucket{le="1.0",job="skein-bad"}', values: 0+20x60}
      - {series: 'skein_raft_commit_duration_seconds_bucket{le="+Inf",job="skein-good"}', values: 0+20x60}
      - {series: 'skein_raft_commit_duration_seconds_bucket{le="+Inf",job="skein-bad"}', values: 0+20x60}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SkeinCommitsSlow",alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{job="skein-bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'skein_cluster_node_ready{availability="active",job="skein-good"}', values: 1x60}
      - {series: 'skein_cluster_node_ready{availability="active",job="skein-bad"}', values: 0x60}
      - {series: 'skein_cluster_node_ready{availability="drain",job="skein-good"}', values: 0x60}
      - {series: 'skein_cluster_node_ready{availability="drain",job="skein-bad"}', values: 0x60}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SkeinNodeDown",alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{job="skein-bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'skein_backup_failed{job="skein-good"}', values: 0x60}
      - {series: 'skein_backup_failed{job="skein-bad"}', values: 1x60}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SkeinBackupFailed",alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{job="skein-bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'skein_backup_next_timestamp_seconds{job="skein-good"}', values: 3000x60}
      - {series: 'skein_backup_next_timestamp_seconds{job="skein-bad"}', values: 60x60}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SkeinBackupOverdue",alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{job="skein-bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'skein_backup_last_success_timestamp_seconds{job="skein-good"}', values: -600000x60}
      - {series: 'skein_backup_last_success_timestamp_seconds{job="skein-bad"}', values: -700000x60}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SkeinBackupOld",alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{job="skein-bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'skein_service_running_tasks{job="skein-good"}', values: 0x60}
      - {series: 'skein_service_running_tasks{job="skein-bad"}', values: 0x60}
      - {series: 'skein_service_desired_tasks{job="skein-good"}', values: 0x60}
      - {series: 'skein_service_desired_tasks{job="skein-bad"}', values: 2x60}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SkeinServiceDown",alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{job="skein-bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'skein_service_running_tasks{job="skein-good"}', values: 2x55 1x4}
      - {series: 'skein_service_running_tasks{job="skein-bad"}', values: 1x60}
      - {series: 'skein_service_desired_tasks{job="skein-good"}', values: 2x60}
      - {series: 'skein_service_desired_tasks{job="skein-bad"}', values: 2x60}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SkeinServiceDegraded",alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{job="skein-bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'skein_service_last_failure_timestamp_seconds{job="skein-good"}', values: 0x50 3000x9}
      - {series: 'skein_service_last_failure_timestamp_seconds{job="skein-bad"}', values: 0+60x60}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SkeinTasksKeepFailing",alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{job="skein-bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'skein_service_update_paused{job="skein-good"}', values: 0x60}
      - {series: 'skein_service_update_paused{job="skein-bad"}', values: 1x60}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SkeinUpdatePaused",alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{job="skein-bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'skein_task_memory_bytes{job="skein-good"}', values: 80x60}
      - {series: 'skein_task_memory_bytes{job="skein-bad"}', values: 95x60}
      - {series: 'skein_task_memory_limit_bytes{job="skein-good"}', values: 100x60}
      - {series: 'skein_task_memory_limit_bytes{job="skein-bad"}', values: 100x60}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SkeinTaskNearMemoryLimit",alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{job="skein-bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'skein_mesh_refused_total{job="skein-good"}', values: 0x58 1 1}
      - {series: 'skein_mesh_refused_total{job="skein-bad"}', values: 0+1x60}
      - {series: 'skein_mesh_refused_total{job="skein-scanned"}', values: 7+3x60}
      - {series: 'skein_mesh_denied_total{job="skein-good"}', values: 0x60}
      - {series: 'skein_mesh_denied_total{job="skein-bad"}', values: 0x60}
      - {series: 'skein_mesh_denied_total{job="skein-scanned"}', values: 0+3x60}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SkeinMeshRefusesClients",alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{job="skein-bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'skein_mesh_failed_ports{job="skein-good"}', values: 0x60}
      - {series: 'skein_mesh_failed_ports{job="skein-bad"}', values: 1x60}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SkeinPortNotServed",alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{job="skein-bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'skein_route_certificate_start_timestamp_seconds{certificate="issued",job="skein-good"}', values: -2592000x60}
      - {series: 'skein_route_certificate_expiry_timestamp_seconds{certificate="issued",job="skein-good"}', values: 5184000x60}
      - {series: 'skein_route_certificate_start_timestamp_seconds{certificate="new",job="skein-good"}', values: _x45 0x15}
      - {series: 'skein_route_certificate_expiry_timestamp_seconds{certificate="new",job="skein-good"}', values: _x45 0x15}
      - {series: 'skein_route_certificate_start_timestamp_seconds{certificate="none",instance="old-leader",job="skein-bad"}', values: 0x44 stale}
      - {series: 'skein_route_certificate_expiry_timestamp_seconds{certificate="none",instance="old-leader",job="skein-bad"}', values: 0x44 stale}
      - {series: 'skein_route_certificate_start_timestamp_seconds{certificate="none",instance="new-leader",job="skein-bad"}', values: _x45 0x15}
      - {series: 'skein_route_certificate_expiry_timestamp_seconds{certificate="none",instance="new-leader",job="skein-bad"}', values: _x45 0x15}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SkeinRouteCertificateMissing",alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{job="skein-bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'skein_route_certificate_start_timestamp_seconds{certificate="due",job="skein-good"}', values: -5270400x60}
      - {series: 'skein_route_certificate_expiry_timestamp_seconds{certificate="due",job="skein-good"}', values: 2505600x60}
      - {series: 'skein_route_certificate_start_timestamp_seconds{certificate="short",job="skein-good"}', values: -345600x60}
      - {series: 'skein_route_certificate_expiry_timestamp_seconds{certificate="short",job="skein-good"}', values: 172800x60}
      - {series: 'skein_route_certificate_start_timestamp_seconds{certificate="long",job="skein-good"}', values: -28080000x60}
      - {series: 'skein_route_certificate_expiry_timestamp_seconds{certificate="long",job="skein-good"}', values: 3456000x60}
      - {series: 'skein_route_certificate_start_timestamp_seconds{certificate="none",job="skein-good"}', values: 0x60}
      - {series: 'skein_route_certificate_expiry_timestamp_seconds{certificate="none",job="skein-good"}', values: 0x60}
      - {series: 'skein_route_certificate_start_timestamp_seconds{certificate="overdue",job="skein-bad"}', values: -5875200x60}
      - {series: 'skein_route_certificate_expiry_timestamp_seconds{certificate="overdue",job="skein-bad"}', values: 1900800x60}
      - {series: 'skein_route_certificate_start_timestamp_seconds{certificate="short",job="skein-bad"}', values: -432000x60}
      - {series: 'skein_route_certificate_expiry_timestamp_seconds{certificate="short",job="skein-bad"}', values: 86400x60}
      - {series: 'skein_route_certificate_start_timestamp_seconds{certificate="long",job="skein-bad"}', values: -29030400x60}
      - {series: 'skein_route_certificate_expiry_timestamp_seconds{certificate="long",job="skein-bad"}', values: 2505600x60}
      - {series: 'skein_route_certificate_start_timestamp_seconds{certificate="expired",job="skein-bad"}', values: -7776000x60}
      - {series: 'skein_route_certificate_expiry_timestamp_seconds{certificate="expired",job="skein-bad"}', values: 1x60}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SkeinRouteCertificateExpiring",alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{job="skein-bad"}', value: 4}]
  - interval: 1m
    input_series:
      - {series: 'skein_volume_backups{state="unscheduled",job="skein-good"}', values: 1x60}
      - {series: 'skein_volume_backups{state="failed",job="skein-good"}', values: 0x60}
      - {series: 'skein_volume_backups{state="failed",job="skein-bad"}', values: 2x60}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SkeinVolumeBackupFailed",alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{job="skein-bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'skein_volume_backups{state="unscheduled",job="skein-good"}', values: 1x60}
      - {series: 'skein_volume_backups{state="overdue",job="skein-good"}', values: 0x60}
      - {series: 'skein_volume_backups{state="overdue",job="skein-bad"}', values: 2x60}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SkeinVolumeBackupOverdue",alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{job="skein-bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'skein_repository_check_ok{job="skein-good"}', values: 1x60}
      - {series: 'skein_repository_check_ok{job="skein-bad"}', values: 0x60}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SkeinRepositoryCheckFailed",alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{job="skein-bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'skein_problems{type="backup-missing",muted="true",root="true",job="skein-good"}', values: 1x60}
      - {series: 'skein_problems{type="node-down",muted="false",root="true",job="skein-bad"}', values: 1x60}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SkeinProblem",alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{job="skein-bad"}', value: 1}]
