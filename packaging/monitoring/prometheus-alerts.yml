# Prometheus `rule_files`. The metric names require `disable_hostname = true` on the agents (docs/operate/monitoring.md).
groups:
  - name: rollcall
    rules:
      # Only the leader exports service health (`service_health = true`). While no server
      # does, this rule keeps the last values for 5 minutes, so an election doesn't resolve alerts.
      - record: rollcall:health_instances
        expr: >-
          max by (service, status) (consul_health_instances)
          or (
            (rollcall:health_instances unless on () consul_health_instances)
            and on () count_over_time(consul_health_instances{service="consul"}[5m])
          )
      - alert: RollcallServiceDown
        expr: sum by (service) (rollcall:health_instances{status="critical"}) * (sum by (service) (rollcall:health_instances{status=~"passing|warning"}) == bool 0) > 0
        for: 30s
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.service }} is down: it has no healthy instances"
          runbook: docs/runbooks/bad-check.md#find-the-check
      - alert: RollcallServiceDegraded
        expr: sum by (service) (rollcall:health_instances{status=~"critical|warning"}) * (sum by (service) (rollcall:health_instances{status=~"passing|warning"}) > bool 0) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "Some {{ $labels.service }} instances are failing or reporting warnings"
          runbook: docs/runbooks/bad-check.md#find-the-check
      - alert: RollcallNoLeader
        expr: (sum(consul_server_isLeader) or vector(0)) < 1
        for: 30s
        labels: { severity: page }
        annotations:
          summary: The cluster has no leader, so writes are failing
          runbook: docs/runbooks/loss-of-quorum.md
      - alert: RollcallNoFailureTolerance
        expr: min(consul_autopilot_failure_tolerance) < 1
        for: 5m
        labels: { severity: page }
        annotations:
          summary: One more server failure will cause a loss of quorum
          runbook: docs/runbooks/servers.md#a-server-has-failed
      - alert: RollcallServerDamaged
        expr: max by (instance) (consul_server_condition{condition="damaged"}) > 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} has damaged data that it has not repaired yet"
          runbook: docs/runbooks/server-conditions.md#a-server-is-damaged
      - alert: RollcallServerStalled
        expr: max by (instance) (consul_server_condition{condition="stalled"}) > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} is stalled: its disk is hung, failing or full, or its heap is full"
          runbook: docs/runbooks/server-conditions.md#a-server-is-stalled
      - alert: RollcallDiskNearlyFull
        expr: min by (instance) (consul_disk_free_bytes - 2 * consul_state_size_bytes) < 1e9
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "Free disk space on {{ $labels.instance }} is below 1 GB plus twice the size of its data"
          runbook: docs/runbooks/server-conditions.md#a-disk-is-nearly-full
      - alert: RollcallServerBehind
        expr: max by (instance) (consul_server_condition{condition="behind"}) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} is not keeping up with the leader's writes"
          runbook: docs/runbooks/server-conditions.md#a-server-is-behind
      - alert: RollcallServerStateDiffers
        expr: max(consul_verify_different) > 0
        labels: { severity: page }
        annotations:
          summary: Data differs between servers and is not being repaired automatically
          runbook: docs/runbooks/different-data.md#a-server-differs
      - alert: RollcallServerStateUnverified
        expr: max(consul_verify_unknown) > 0
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: The last verification could not compare a server's data
          runbook: docs/runbooks/different-data.md#a-server-was-not-compared
      - alert: RollcallBackupFails
        expr: max(consul_backup_failed) > 0
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: A server cannot save or verify its backup
          runbook: docs/runbooks/failed-backups.md
      - alert: RollcallBackupTooOld
        expr: min(consul_backup_age / consul_backup_interval) > 3
        for: 15m
        labels: { severity: page }
        annotations:
          summary: The newest backup is older than three times `backup.interval`
          runbook: docs/runbooks/failed-backups.md
      - alert: RollcallAgentCertificateExpires
        # In the last quarter of its lifetime, but at least 14 and at most 90 days ahead.
        expr: |
          min by (instance) (
            consul_agent_tls_cert_expiry / 86400 < 14
            or consul_agent_tls_cert_expiry / 86400 < clamp_max(consul_agent_tls_cert_lifetime / 86400 / 4, 90)
          )
        labels: { severity: ticket }
        annotations:
          summary: "The certificate for {{ $labels.instance }} expires in {{ $value | printf \"%.0f\" }} days"
          runbook: docs/runbooks/renew-certificates.md
      - alert: RollcallMeshRootExpires
        expr: min(consul_mesh_active_root_ca_expiry / 86400) < 30
        labels: { severity: ticket }
        annotations:
          summary: The service mesh root certificate expires within 30 days
          runbook: docs/runbooks/replace-mesh-ca.md#replace-the-root
      - alert: RollcallMeshIntermediateExpires
        expr: min(consul_mesh_active_signing_ca_expiry / 86400) < 4
        labels: { severity: page }
        annotations:
          summary: The service mesh signing certificate expires within 4 days
          runbook: docs/runbooks/replace-mesh-ca.md#the-signing-certificate-expires
      - alert: RollcallStorageNearlyFull
        expr: max(consul_state_size_bytes / consul_state_quota_bytes) > 0.8
        labels: { severity: page }
        annotations:
          summary: Storage is over 80% of its quota; new keys are rejected at 90%, and sessions and registrations at 100%
          runbook: docs/runbooks/full-cluster.md
      - alert: RollcallServiceFailsOpen
        expr: (sum by (service) (increase(consul_discovery_fail_open[5m])) or vector(0)) > 0
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.service }} has no healthy instances, so lookups are returning failing ones"
          runbook: docs/runbooks/bad-check.md#repair-the-check
      - alert: RollcallLimitExceeded
        expr: sum by (instance, limit) (increase(consul_limits_exceeded[15m])) > 0
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} is rejecting requests that exceed the {{ $labels.limit }} limit"
          runbook: docs/runbooks/failed-requests.md#a-limit-is-exceeded
      - alert: RollcallHistoryLosesData
        expr: (sum by (instance, journal) (increase(consul_history_reductions[1h])) or vector(0)) > 0
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} is dropping history from its {{ $labels.journal }} journal early, so some changes cannot be undone"
          runbook: docs/runbooks/restore.md#the-history-loses-data
      - alert: RollcallFrequentLeaderChanges
        expr: sum(increase(consul_raft_state_leader[15m])) > 3
        labels: { severity: ticket }
        annotations:
          summary: The leader has changed more than three times in 15 minutes
          runbook: docs/runbooks/slow-cluster.md#frequent-leader-changes
      - alert: RollcallSlowCommits
        expr: max(consul_raft_commitTime{quantile="0.99"}) > 1000
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: Writes are taking more than one second
          runbook: docs/runbooks/slow-cluster.md#slow-commits
      - alert: RollcallLateHeartbeats
        expr: max(consul_raft_leader_lastContact{quantile="0.9"}) > 500
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: Followers are receiving heartbeats late and may start a leader election
          runbook: docs/runbooks/slow-cluster.md#late-heartbeats
      - alert: RollcallEventLoopBlocked
        expr: max by (instance) (consul_runtime_loop_delay_ms) > 1000
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "The event loop on {{ $labels.instance }} is blocked for more than one second at a time"
          runbook: docs/runbooks/slow-cluster.md#blocked-event-loop
      - alert: RollcallAgentsUnsynced
        expr: max by (reason) (consul_members_unsynced) > 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $value }} agents cannot update the catalog ({{ $labels.reason }}), so their checks may be outdated; run `rollcall members` to list them"
          runbook: docs/runbooks/hidden-failures.md#the-catalog-shows-a-broken-instance-as-healthy
      - alert: RollcallIndirectMembers
        expr: max by (pool) (consul_members_indirect) > 0
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $value }} agents cannot directly reach a live member of the {{ $labels.pool }} pool; run `rollcall members` to list the pairs"
          runbook: docs/runbooks/hidden-failures.md#some-requests-between-two-nodes-fail
      - alert: RollcallWrongClock
        expr: max(consul_members_wrong_clock) > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $value }} servers have more than a minute of clock skew; run `rollcall members` to list them"
          runbook: docs/runbooks/hidden-failures.md#clock-skew
      - alert: RollcallRpcErrors
        expr: (sum by (instance) (rate(consul_client_rpc_failed[5m])) or vector(0)) > 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "RPCs from {{ $labels.instance }} to the servers are failing"
          runbook: docs/runbooks/failed-requests.md#calls-to-the-servers-fail
      - alert: RollcallReplicationFails
        expr: (count by (instance) ({__name__=~"consul_leader_replication_.+_status"} == 0) or vector(0)) > 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} cannot replicate ACLs or mesh settings from the primary datacenter, so deleted tokens may still work here"
          runbook: docs/runbooks/failed-requests.md#replication-from-the-primary-datacenter-fails
      - alert: RollcallCachedAnswers
        expr: sum by (instance) (rate(consul_agent_cache_outdated[2m])) > 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} is serving cached results because no server can confirm them"
          runbook: docs/runbooks/old-answers.md
